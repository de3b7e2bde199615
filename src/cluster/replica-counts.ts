/** Per-broker counts of replicas and preferred leaders, updated incrementally. */

import type { BrokerId } from '../raft/types.js';
import type { PartitionAssignment } from './cluster-types.js';

export class ReplicaCounts {
  readonly #replicas = new Map<BrokerId, number>();
  readonly #leaders = new Map<BrokerId, number>();
  readonly #successors = new Map<BrokerId, Map<BrokerId, number>>();

  replicasOf(broker: BrokerId): number {
    return this.#replicas.get(broker) ?? 0;
  }

  /** Returns the number of partitions whose preferred leader is `broker`. */
  leadersOf(broker: BrokerId): number {
    return this.#leaders.get(broker) ?? 0;
  }

  /**
   * Counts the partitions whose preferred leader is `broker`, grouped by their second replica. Zero counts are
   * omitted.
   */
  successorsOf(broker: BrokerId): ReadonlyMap<BrokerId, number> {
    return this.#successors.get(broker) ?? new Map<BrokerId, number>();
  }

  add(assignment: PartitionAssignment): void {
    this.#count(assignment, 1);
  }

  remove(assignment: PartitionAssignment): void {
    this.#count(assignment, -1);
  }

  #count({ replicas }: PartitionAssignment, by: 1 | -1): void {
    for (const id of replicas) change(this.#replicas, id, by);
    const [leader, successor] = replicas;
    if (leader === undefined) return;
    change(this.#leaders, leader, by);
    if (successor === undefined) return;
    const successors = this.#successors.get(leader) ?? new Map<BrokerId, number>();
    this.#successors.set(leader, successors);
    change(successors, successor, by);
  }
}

function change(counts: Map<BrokerId, number>, id: BrokerId, by: 1 | -1): void {
  const count = (counts.get(id) ?? 0) + by;
  if (count === 0) counts.delete(id);
  else counts.set(id, count);
}
