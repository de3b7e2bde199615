/** Operations for partition reassignment, log sizes and replication progress. */

import { GROUPS_TOPIC } from '../../base/internal-topics.js';
import { countdown } from '../../broker/base/clock.js';
import { submitCommand } from '../../broker/metadata/submit.js';
import type { PartitionAssignment } from '../../cluster/cluster-types.js';
import { isSettled } from '../../cluster/desired.js';
import type { Move } from '../../cluster/evacuation.js';
import { BROKERS_MAX } from '../../base/limits.js';
import type { BrokerId } from '../../raft/types.js';
import {
  checkCount,
  checkDistinct,
  checkName,
  checkPartitionRef,
  checkTopicName,
  invalid,
} from '../call/fields.js';
import { leaderReplica } from '../call/leader-replica.js';
import type { Call, PartitionRef } from '../call/operation.js';
import { knownTopic } from '../topics/topics.js';
import type { ClusterBroker } from './cluster-broker.js';

/**
 * Starts reassigning a partition to the given replicas. An unlisted topic becomes listed, because clients follow the
 * progress in the list of all reassignments.
 *
 * @throws BellwetherError REASSIGNMENT_REFUSED, or any error of `submitCommand`.
 */
export async function reassignPartition(
  broker: ClusterBroker,
  {
    topic,
    partition,
    replicas,
    keepsReplicationFactor = false,
  }: Move & { readonly keepsReplicationFactor?: boolean },
  { timeoutMs }: Call,
): Promise<void> {
  checkCount('replicas', replicas, 1, BROKERS_MAX);
  for (const replica of replicas) checkName('replicas', replica);
  checkDistinct('replicas', replicas);
  checkPartitionRef({ topic, partition });
  const current = keepsReplicationFactor ? knownTopic(broker, topic).partitions[partition] : undefined;
  const factor = (current?.target ?? current?.replicas ?? replicas).length;
  if (factor !== replicas.length)
    throw invalid(
      'replication_factor',
      `must remain ${String(factor)}, because the request does not allow a change`,
      replicas.length,
    );
  const leftMs = countdown(broker.clock, timeoutMs);
  await submitCommand(broker, { kind: 'reassignPartition', topic, partition, replicas }, timeoutMs);
  if (topic === GROUPS_TOPIC) await broker.coordinator.topic.ensureListed(leftMs());
}

/**
 * Cancels a reassignment and restores the original replicas.
 *
 * @throws BellwetherError NO_REASSIGNMENT, or any error of `submitCommand`.
 */
export async function cancelReassignment(
  broker: ClusterBroker,
  { topic, partition }: PartitionRef,
  { timeoutMs }: Call,
): Promise<void> {
  checkPartitionRef({ topic, partition });
  await submitCommand(broker, { kind: 'cancelReassignment', topic, partition }, timeoutMs);
}

export interface ListReassignmentsRequest {
  /** The topics that the client has named. They are included even if they are unlisted. */
  readonly topics?: readonly string[] | undefined;
}

/**
 * Returns the partitions with a reassignment in progress, sorted by topic and partition. A reassignment is in
 * progress until the Raft membership matches the target assignment.
 */
export function listReassignments(
  broker: ClusterBroker,
  { topics = [] }: ListReassignmentsRequest = {},
): PartitionAssignment[] {
  const { state } = broker.cluster;
  const named = new Set(topics);
  return [...state.byGroup.values()]
    .filter(({ group, topic }) => !isSettled(state, group) && (state.isListed(topic) || named.has(topic)))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

export interface LogSummary {
  readonly partition: number;
  readonly bytes: number;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly term: number;
}

/**
 * Returns the log size and offsets of a topic's partitions. Includes only the partitions that this broker leads,
 * unless `includesFollowers` is set.
 *
 * @throws BellwetherError Any error of `knownTopic`.
 */
export function describeLogs(
  broker: ClusterBroker,
  { topic, includesFollowers = false }: { readonly topic: string; readonly includesFollowers?: boolean },
): LogSummary[] {
  checkTopicName(topic);
  return knownTopic(broker, topic).partitions.flatMap(({ partition, group }) => {
    const replica = broker.replica(group);
    if (replica === undefined || !(replica.leads || includesFollowers)) return [];
    const { bytes, logStartOffset, highWatermark } = replica.log;
    return [{ partition, bytes, logStartOffset, highWatermark, term: replica.group.raft.term }];
  });
}

/** Returns whether this broker has a replica of the partition. */
export function hostsReplica(broker: ClusterBroker, { topic, partition }: PartitionRef): boolean {
  const group = broker.cluster.state.topics.get(topic)?.partitions[partition]?.group;
  return group !== undefined && broker.replica(group) !== undefined;
}

export interface MemberDescription {
  readonly broker: BrokerId;
  readonly role: 'leader' | 'voter' | 'learner';
  /**
   * Raft match index: the highest log index that is known to be stored on the replica. For the leader, this value
   * is the last log index.
   */
  readonly matchIndex: number;
  /** Replication lag behind the leader, in log entries. */
  readonly lagEntries: number;
  readonly alive: boolean;
}

/**
 * Returns the replication progress of each replica of a partition. This broker must be the partition leader. The
 * leader is listed first and learners are listed last.
 *
 * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER, NO_LEADER.
 */
export function describeReplication(
  broker: ClusterBroker,
  request: PartitionRef,
): { readonly term: number; readonly members: readonly MemberDescription[] } {
  checkPartitionRef(request);
  const { group } = leaderReplica(broker, request);
  const { raft } = group;
  const others = [...raft.progress].filter(([id]) => id !== broker.id);
  const members = others.map(([id, { match }]): MemberDescription => {
    const role = raft.voters.includes(id) ? 'voter' : 'learner';
    const lagEntries = Math.max(0, raft.lastIndex - match);
    return { broker: id, role, matchIndex: match, lagEntries, alive: raft.isAlive(id) };
  });
  const self: MemberDescription = {
    broker: broker.id,
    role: 'leader',
    matchIndex: raft.lastIndex,
    lagEntries: 0,
    alive: true,
  };
  const voters = members.filter(({ role }) => role === 'voter');
  return { term: raft.term, members: [self, ...voters, ...members.filter(({ role }) => role === 'learner')] };
}
