/**
 * Chooses the replicas of new partitions. Pure.
 *
 * The preferred leader is the live broker that is preferred leader least often; the others are chosen by racks
 * not used yet, then fewest replicas, then the order in which brokers were given, counted from the
 * leader on, so that equal brokers take turns. Of those chosen the one goes first that least often comes
 * after this leader: what a broker led falls to all others when it dies, not to one of them.
 */

import { invariant } from '../base/invariant.js';
import type { BrokerId } from '../raft/types.js';
import type { ClusterState } from './cluster-state.js';

export interface Candidate {
  readonly id: BrokerId;
  readonly rack: string;
  readonly alive: boolean;
  readonly leaderCount: number;
  readonly replicaCount: number;
  /** Partitions that it is to lead, by the broker that comes after it; none where it is missing. */
  readonly heirs: ReadonlyMap<BrokerId, number>;
}

/** What each of `ids` holds by preference, in the given order. */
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
    heirs: counts.heirsOf(id),
  }));
}

/**
 * @returns For each partition `replicationFactor` distinct brokers, the preferred leader first.
 */
export function placeReplicas(
  candidates: readonly Candidate[],
  partitionCount: number,
  replicationFactor: number,
): BrokerId[][] {
  invariant(replicationFactor >= 1 && replicationFactor <= candidates.length, 'enough brokers', {
    replicationFactor,
    brokers: candidates.length,
  });
  const loads = candidates.map((candidate, order) => ({
    ...candidate,
    heirs: new Map(candidate.heirs),
    order,
  }));
  const placed: BrokerId[][] = [];
  while (placed.length < partitionCount) placed.push(placeOne(loads, replicationFactor));
  return placed;
}

interface Load extends Candidate {
  leaderCount: number;
  replicaCount: number;
  readonly heirs: Map<BrokerId, number>;
  readonly order: number;
}

function placeOne(loads: Load[], replicationFactor: number): BrokerId[] {
  const leader = first(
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
      first(
        loads.filter((load) => !chosen.includes(load)),
        (a, b) => sharesRack(a) - sharesRack(b) || a.replicaCount - b.replicaCount || turn(a) - turn(b),
      ),
    );
  }
  leader.leaderCount += 1;
  for (const load of chosen) load.replicaCount += 1;
  return [leader.id, ...inTurn(leader, chosen.slice(1))];
}

/** The followers, those first that come after this leader least often. */
function inTurn({ heirs }: Load, followers: readonly Load[]): readonly BrokerId[] {
  const times = ({ id }: Load): number => heirs.get(id) ?? 0;
  const ids = followers.toSorted((a, b) => times(a) - times(b)).map(({ id }) => id);
  const [heir] = ids;
  if (heir !== undefined) heirs.set(heir, (heirs.get(heir) ?? 0) + 1);
  return ids;
}

/** The element that stands before all others; `compare` is that of a sort. */
function first(loads: readonly Load[], compare: (a: Load, b: Load) => number): Load {
  let best: Load | undefined;
  for (const load of loads) if (best === undefined || compare(load, best) < 0) best = load;
  invariant(best !== undefined, 'there is a broker left to choose');
  return best;
}
