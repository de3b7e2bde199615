/**
 * Computes the desired membership and the replica hosts of each Raft group, and checks whether a group has reached
 * its desired membership.
 *
 * The leader of a group moves the membership toward `desiredMembers` one change at a time. A membership is reported
 * to the metadata group only after it is committed. The cluster metadata can therefore lag behind a Raft group, but
 * is never ahead of the group.
 */

import type { BrokerId, RaftGroupId } from '../raft/types.js';
import type { BrokerRegistration, PartitionAssignment, ReportedMembership } from './cluster-types.js';

/** The subset of the cluster metadata needed to compute desired memberships. */
export interface MembershipView {
  readonly brokers: ReadonlyMap<BrokerId, BrokerRegistration>;
  readonly byGroup: ReadonlyMap<RaftGroupId, PartitionAssignment>;
  readonly clusterMembership: ReportedMembership;
  assignment(group: RaftGroupId): PartitionAssignment | undefined;
}

/**
 * Returns the desired voters of a Raft group in order of preference, or an empty list if the group was deleted.
 *
 * `present` lists the current voters of the metadata group and determines their order. It defaults to the voters
 * recorded in the metadata, but the controller must pass the voters from its own Raft state. A voter that is
 * missing from the metadata is retained, because it is an initial broker that has not registered yet.
 */
export function desiredMembers(
  state: MembershipView,
  group: RaftGroupId,
  present: readonly BrokerId[] = state.clusterMembership.voters,
): readonly BrokerId[] {
  if (group === 0) return desiredMetadataVoters(state, present);
  const assignment = state.assignment(group);
  if (assignment === undefined) return [];
  const inPlace = desiredReplicas(assignment).filter((id) => hasDisk(state, id));
  // If no target broker has a disk, keep the current replicas. Exclude replicas with lost disks, so that those
  // brokers can be replaced.
  return inPlace.length > 0 ? inPlace : assignment.replicas.filter((id) => hasDisk(state, id));
}

/** Returns the brokers that must keep a replica of the partition. Any other broker deletes its replica. */
export function hostsOf({ replicas, target, membership }: PartitionAssignment): readonly BrokerId[] {
  const { voters, learners } = membership;
  // Fast path without allocation: almost all partitions are stable, and callers check thousands at a time.
  const isInPlace =
    target === undefined && learners.length === 0 && voters.every((id) => replicas.includes(id));
  return isInPlace ? replicas : [...new Set([...replicas, ...(target ?? []), ...voters, ...learners])];
}

/** Returns whether the committed membership of a Raft group equals its desired membership. */
export function isSettled(state: MembershipView, group: RaftGroupId): boolean {
  const assignment = state.assignment(group);
  if (assignment !== undefined) {
    const { replicas, target } = assignment;
    return target === undefined && isInPlace(assignment) && replicas.every((id) => hasDisk(state, id));
  }
  const { clusterMembership } = state;
  return (
    group !== 0 ||
    (clusterMembership.learners.length === 0 &&
      sameSet(clusterMembership.voters, desiredMetadataVoters(state, clusterMembership.voters)))
  );
}

/** Returns the target replicas during a reassignment, and otherwise the assigned replicas. */
export function desiredReplicas({ replicas, target }: PartitionAssignment): readonly BrokerId[] {
  return target ?? replicas;
}

/** Returns whether the committed voters equal the desired replicas and no learners remain. */
export function isInPlace(assignment: PartitionAssignment): boolean {
  const { voters, learners } = assignment.membership;
  return learners.length === 0 && sameSet(voters, desiredReplicas(assignment));
}

/** Returns whether the broker is absent from the reported membership of every Raft group. */
export function hasNoMemberships(state: MembershipView, id: BrokerId): boolean {
  if (isMemberOf(state.clusterMembership, id)) return false;
  for (const { membership } of state.byGroup.values()) if (isMemberOf(membership, id)) return false;
  return true;
}

function isMemberOf({ voters, learners }: ReportedMembership, id: BrokerId): boolean {
  return voters.includes(id) || learners.includes(id);
}

/** Returns whether the broker has no Raft group memberships and no assigned partitions. */
export function isBrokerUnused(state: MembershipView, id: BrokerId): boolean {
  return hasNoMemberships(state, id) && !holdsPartition(state, id);
}

function holdsPartition(state: MembershipView, id: BrokerId): boolean {
  for (const assignment of state.byGroup.values()) if (hostsOf(assignment).includes(id)) return true;
  return false;
}

function desiredMetadataVoters(state: MembershipView, present: readonly BrokerId[]): readonly BrokerId[] {
  const stays = (id: BrokerId): boolean => {
    const status = state.brokers.get(id)?.status;
    // A broker that is being removed remains a voter of the metadata group while it hosts partitions, because the
    // broker still needs metadata updates.
    return (
      status === undefined || status === 'ACTIVE' || (status === 'REMOVING' && holdsPartition(state, id))
    );
  };
  const added = [...state.brokers.values()].filter(
    ({ id, status }) => status === 'ACTIVE' && !present.includes(id),
  );
  return [...present.filter(stays), ...added.map(({ id }) => id)];
}

function hasDisk(state: MembershipView, id: BrokerId): boolean {
  const status = state.brokers.get(id)?.status;
  return status !== 'REPLACING' && status !== 'JOINING';
}

function sameSet(a: readonly BrokerId[], b: readonly BrokerId[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
