/**
 * Plans the reassignments that move all replicas off a broker that is being removed.
 *
 * The replacement broker takes the removed broker's position in the replica list, and the other replicas stay in
 * place. Candidates are ranked by these criteria, in order:
 * 1. The broker is alive.
 * 2. The broker's rack has no replica of the partition.
 * 3. The broker has the fewest replicas.
 * 4. The broker was added first.
 */

import type { BrokerId } from '../raft/types.js';
import type { ClusterState } from './cluster-state.js';
import type { PartitionAssignment } from './cluster-types.js';
import { desiredReplicas } from './desired.js';

/** The target replicas for one partition. */
export interface Move {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: readonly BrokerId[];
}

/** A partition that cannot be moved because no replacement broker is available. */
export interface Stranded {
  readonly stranded: PartitionAssignment;
}

/**
 * Returns a reassignment for every partition assigned to `leaving`, ordered by Raft group ID. If a partition cannot
 * be moved, returns that partition instead.
 */
export function planEvacuation(
  state: ClusterState,
  leaving: BrokerId,
  isAlive: (id: BrokerId) => boolean,
): readonly Move[] | Stranded {
  const loads = new Map<BrokerId, number>();
  for (const { id, status } of state.brokers.values()) {
    if (status === 'ACTIVE' && id !== leaving) loads.set(id, 0);
  }
  const count = (id: BrokerId): void => {
    const load = loads.get(id);
    if (load !== undefined) loads.set(id, load + 1);
  };
  const assignments = [...state.byGroup.values()];
  for (const assignment of assignments) desiredReplicas(assignment).forEach(count);
  const moves: Move[] = [];
  for (const assignment of assignments) {
    const currentReplicas = desiredReplicas(assignment);
    if (!currentReplicas.includes(leaving)) continue;
    const next = chooseReplacement(state, currentReplicas, leaving, loads, isAlive);
    if (next === undefined) return { stranded: assignment };
    count(next);
    const { topic, partition } = assignment;
    moves.push({ topic, partition, replicas: currentReplicas.map((id) => (id === leaving ? next : id)) });
  }
  return moves;
}

/** Returns the best replacement broker that is not already a replica, or undefined if there is none. */
function chooseReplacement(
  { brokers }: ClusterState,
  currentReplicas: readonly BrokerId[],
  leaving: BrokerId,
  loads: ReadonlyMap<BrokerId, number>,
  isAlive: (id: BrokerId) => boolean,
): BrokerId | undefined {
  const rackOf = (id: BrokerId): string => brokers.get(id)?.rack ?? '';
  const others = currentReplicas.filter((id) => id !== leaving);
  const racks = new Set(others.map(rackOf).filter((rack) => rack !== ''));
  const choices = [...loads]
    .filter(([id]) => !currentReplicas.includes(id))
    .map(([id, load]) => ({ id, load, dead: isAlive(id) ? 0 : 1, crowded: racks.has(rackOf(id)) ? 1 : 0 }))
    .sort((a, b) => a.dead - b.dead || a.crowded - b.crowded || a.load - b.load);
  return choices[0]?.id;
}
