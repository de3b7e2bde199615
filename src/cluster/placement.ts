/**
 * Assigns replicas to new partitions.
 *
 * The live broker with the fewest preferred leaderships becomes the preferred leader. Followers are ranked by
 * unused rack, then by fewest replicas, then round-robin starting after the leader.
 *
 * The second replica takes over when the leader fails. Each leader's partitions get different second replicas where
 * possible, so that a failover spreads the load over all other brokers.
 */

import { invariant } from '../base/invariant.js';
import type { BrokerId } from '../raft/types.js';
import type { ClusterState } from './cluster-state.js';

/** Default replication factor of a new topic. A smaller cluster uses its number of brokers instead. */
export const REPLICATION_FACTOR_DEFAULT = 3;

export const TWO_REPLICAS_WARNING =
  'a partition with 2 replicas is unavailable when either broker is down, because Raft needs a majority: use 3 replicas';

/** Returns the active brokers. Those in `first` come first, in that order. */
export function activeBrokers({ brokers }: ClusterState, first: readonly BrokerId[] = []): BrokerId[] {
  return [...new Set([...first, ...brokers.keys()])].filter((id) => brokers.get(id)?.status === 'ACTIVE');
}

export interface Candidate {
  readonly id: BrokerId;
  readonly rack: string;
  readonly alive: boolean;
  readonly leaderCount: number;
  readonly replicaCount: number;
  /** Number of partitions that have this broker as their preferred leader, grouped by second replica. */
  readonly successors: ReadonlyMap<BrokerId, number>;
}

/**
 * Returns a placement candidate for each broker in `ids`. A candidate includes the broker's replica count and
 * preferred leader count.
 */
export function candidatesOf(
  state: ClusterState,
  ids: readonly BrokerId[],
  alive: ReadonlySet<BrokerId>,
): Candidate[] {
  const counts = state.replicaCounts;
  return ids.map((id) => ({
    id,
    rack: state.brokers.get(id)?.rack ?? '',
    alive: alive.has(id),
    leaderCount: counts.leadersOf(id),
    replicaCount: counts.replicasOf(id),
    successors: counts.successorsOf(id),
  }));
}

/** Returns `replicationFactor` distinct brokers for each new partition, with the preferred leader first. */
export function placeReplicas(
  candidates: readonly Candidate[],
  partitionCount: number,
  replicationFactor: number,
): BrokerId[][] {
  invariant(
    replicationFactor >= 1 && replicationFactor <= candidates.length,
    'the replication factor must be between 1 and the number of brokers',
    {
      replicationFactor,
      brokers: candidates.length,
    },
  );
  const loads = candidates.map((candidate, order) => ({
    ...candidate,
    successors: new Map(candidate.successors),
    order,
  }));
  const placed: BrokerId[][] = [];
  while (placed.length < partitionCount) placed.push(placeOne(loads, replicationFactor));
  return placed;
}

interface Load extends Candidate {
  leaderCount: number;
  replicaCount: number;
  readonly successors: Map<BrokerId, number>;
  readonly order: number;
}

function placeOne(loads: Load[], replicationFactor: number): BrokerId[] {
  const leader = minBy(
    loads,
    (a, b) =>
      Number(b.alive) - Number(a.alive) ||
      a.leaderCount - b.leaderCount ||
      a.replicaCount - b.replicaCount ||
      a.order - b.order,
  );
  const chosen = [leader];
  const sharesRack = ({ rack }: Load): number =>
    Number(rack !== '' && chosen.some((load) => load.rack === rack));
  const turn = ({ order }: Load): number => (order - leader.order + loads.length) % loads.length;
  while (chosen.length < replicationFactor) {
    chosen.push(
      minBy(
        loads.filter((load) => !chosen.includes(load)),
        (a, b) => sharesRack(a) - sharesRack(b) || a.replicaCount - b.replicaCount || turn(a) - turn(b),
      ),
    );
  }
  leader.leaderCount += 1;
  for (const load of chosen) load.replicaCount += 1;
  return [leader.id, ...orderFollowers(leader, chosen.slice(1))];
}

/**
 * Chooses the second replica and puts it first in the follower list. Picks the follower that is the second replica
 * of the fewest partitions of this leader.
 */
function orderFollowers({ successors }: Load, followers: readonly Load[]): readonly BrokerId[] {
  const times = ({ id }: Load): number => successors.get(id) ?? 0;
  const ids = followers.toSorted((a, b) => times(a) - times(b)).map(({ id }) => id);
  const [successor] = ids;
  if (successor !== undefined) successors.set(successor, (successors.get(successor) ?? 0) + 1);
  return ids;
}

/** Returns the minimum element according to `compare`. */
function minBy(loads: readonly Load[], compare: (a: Load, b: Load) => number): Load {
  let best: Load | undefined;
  for (const load of loads) if (best === undefined || compare(load, best) < 0) best = load;
  invariant(best !== undefined, 'cannot place the replica: no candidate brokers remain');
  return best;
}
