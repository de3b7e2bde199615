/** Checks that a partition is assigned to at most one member in each generation of a consumer group (I25). */

import { assertInvariant } from './violation.js';

export class GroupOwners {
  /** Partition owners, keyed by "group/generation/partition". */
  readonly #owners = new Map<string, string>();

  /**
   * @param owner The member ID, or the instance ID for a static member, because a restarted static member keeps its
   * assignment.
   */
  assigned(group: string, generation: number, partitions: readonly number[], owner: string): void {
    for (const partition of partitions) {
      const key = [group, generation, partition].join('/');
      const before = this.#owners.get(key) ?? owner;
      const facts = { group, generation, partition, before, owner };
      assertInvariant(
        before === owner,
        'I25',
        'a partition must have at most one owner in a generation',
        facts,
      );
      this.#owners.set(key, owner);
    }
  }
}
