/** Where the replicas of new partitions go: where the cluster places them, or where whoever makes them wants them. */

import { candidatesOf, placeReplicas } from '../../cluster/placement.js';
import { BROKERS_MAX, PARTITIONS_MAX } from '../../base/limits.js';
import type { BrokerId } from '../../raft/types.js';
import { checkCount, checkDistinct, invalid } from '../call/fields.js';
import type { TopicsBroker } from './topics-broker.js';

/** For each new partition its replicas, the preferred leader first. */
export type Assignments = readonly (readonly BrokerId[])[];

/** Spreads partitions over the brokers that are `active`; those that are alive lead first. */
export function placed(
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
 * Checks replicas that were chosen, each partition with as many as the others, and returns how many that is.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
export function checkAssignments({ cluster }: TopicsBroker, assignments: Assignments): number {
  checkCount('partitions', assignments, 1, PARTITIONS_MAX);
  const replicationFactor = assignments[0]?.length ?? 0;
  for (const replicas of assignments) {
    checkCount('replicas', replicas, 1, BROKERS_MAX);
    checkDistinct('replicas', replicas);
    const unknown = replicas.find((id) => cluster.state.brokers.get(id)?.status !== 'ACTIVE');
    if (unknown !== undefined) throw invalid('replicas', 'must be brokers that are active', unknown);
    if (replicas.length !== replicationFactor) {
      throw invalid('replicas', 'must be as many for each partition', replicas.length);
    }
  }
  return replicationFactor;
}
