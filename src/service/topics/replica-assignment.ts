/** Assigns replicas to new partitions automatically, or validates a manual replica assignment. */

import { candidatesOf, placeReplicas } from '../../cluster/placement.js';
import { BROKERS_MAX, PARTITIONS_MAX } from '../../base/limits.js';
import type { BrokerId } from '../../raft/types.js';
import { checkCount, checkDistinct, invalid } from '../call/fields.js';
import type { TopicsBroker } from './topics-broker.js';

/** The replicas of each new partition, with the preferred leader first. */
export type Assignments = readonly (readonly BrokerId[])[];

/**
 * Distributes the replicas of new partitions across the `active` brokers. When choosing preferred leaders, live
 * brokers take priority.
 */
export function assignReplicas(
  broker: TopicsBroker,
  active: readonly BrokerId[],
  partitions: number,
  replicationFactor: number,
): BrokerId[][] {
  const alive = active.filter((id) => broker.isAlive(id));
  const candidates = candidatesOf(broker.cluster.state, active, new Set(alive));
  return placeReplicas(candidates, partitions, replicationFactor);
}

/**
 * Validates a manual replica assignment and returns its replication factor. All partitions must have the same
 * number of replicas.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
export function checkAssignments(
  { cluster, metadataBarrier }: TopicsBroker,
  assignments: Assignments,
): number {
  checkCount('partitions', assignments, 1, PARTITIONS_MAX);
  const replicationFactor = assignments[0]?.length ?? 0;
  for (const replicas of assignments) {
    checkCount('replicas', replicas, 1, BROKERS_MAX);
    checkDistinct('replicas', replicas);
    const unknown = replicas.find((id) => cluster.state.brokers.get(id)?.status !== 'ACTIVE');
    if (unknown !== undefined) {
      metadataBarrier.checkCaughtUp();
      throw invalid('replicas', 'must contain only active brokers', unknown);
    }
    if (replicas.length !== replicationFactor) {
      throw invalid('replicas', 'must have the same number of brokers for every partition', replicas.length);
    }
  }
  return replicationFactor;
}
