/**
 * Computes preferred leaders and leader imbalance.
 *
 * The preferred leader is the first replica in a partition's assignment. During a reassignment, it is the first
 * target replica.
 */

import type { BrokerId, RaftGroupId } from '../raft/types.js';
import type { PartitionAssignment } from './cluster-types.js';
import { desiredMembers, type MembershipView, desiredReplicas } from './desired.js';

/**
 * Returns the preferred leader of a Raft group, or undefined if the group was deleted.
 *
 * @param voters - The current voters as known to the leader. For the metadata group, this list determines the
 * preference order.
 */
export function preferredLeader(
  state: MembershipView,
  group: RaftGroupId,
  voters: readonly BrokerId[],
): BrokerId | undefined {
  if (group === 0) return desiredMembers(state, group, voters)[0];
  const assignment = state.assignment(group);
  return assignment && desiredReplicas(assignment)[0];
}

/** Counts of the partitions that have a given broker as their preferred leader. */
export interface LeaderSpread {
  readonly preferred: number;
  /** Number of this broker's preferred partitions that currently have a different leader or no leader. */
  readonly ledElsewhere: number;
}

/**
 * Returns partition counts, grouped by preferred leader. The metadata group is not counted. A broker is omitted if
 * it is not the preferred leader of any partition.
 */
export function leaderSpread(
  assignments: Iterable<PartitionAssignment>,
  leaderOf: (group: RaftGroupId) => BrokerId | undefined,
): ReadonlyMap<BrokerId, LeaderSpread> {
  const spread = new Map<BrokerId, { preferred: number; ledElsewhere: number }>();
  for (const assignment of assignments) {
    const preferred = desiredReplicas(assignment)[0];
    if (preferred === undefined) continue;
    let counted = spread.get(preferred);
    if (counted === undefined) {
      counted = { preferred: 0, ledElsewhere: 0 };
      spread.set(preferred, counted);
    }
    counted.preferred += 1;
    if (leaderOf(assignment.group) !== preferred) counted.ledElsewhere += 1;
  }
  return spread;
}

/**
 * Returns the percentage of partitions that are not led by their preferred leader, or 0 if there are no partitions.
 * For a single broker, this is the ratio that Kafka compares with `leader.imbalance.per.broker.percentage`.
 */
export function imbalancePercent(spreads: Iterable<LeaderSpread>): number {
  let preferred = 0;
  let ledElsewhere = 0;
  for (const spread of spreads) {
    preferred += spread.preferred;
    ledElsewhere += spread.ledElsewhere;
  }
  return preferred === 0 ? 0 : (100 * ledElsewhere) / preferred;
}
