/** The consumer groups that a broker coordinates, by the partition that keeps their generations. Pure. */

import type { ClassicGroup } from './classic-group.js';

interface Shard {
  /** In which this broker leads the partition. */
  readonly term: number;
  readonly groups: Map<string, ClassicGroup>;
  /** Ends the watch over who leads it. */
  readonly unwatch: () => void;
}

export class GroupRegistry {
  readonly #shards = new Map<number, Shard>();

  /**
   * Groups of a partition that this broker leads in `term`. `watch` calls back whenever that may have changed, and returns
   * what ends it; `isLed` says whether it still does in that term; `begin` puts in what another coordinator has kept.
   */
  groupsOf(
    partition: number,
    term: number,
    watch: (onChange: () => void) => () => void,
    isLed: () => boolean,
    load: (groups: Map<string, ClassicGroup>) => void,
  ): Map<string, ClassicGroup> {
    const known = this.#shards.get(partition);
    if (known?.term === term) return known.groups;
    if (known !== undefined) this.#unload(partition, known);
    const unwatch = watch(() => {
      if (!isLed()) this.#unload(partition, shard);
    });
    const shard: Shard = { term, groups: new Map(), unwatch };
    this.#shards.set(partition, shard);
    load(shard.groups);
    return shard.groups;
  }

  /** True for a group that is coordinated here, at that partition, and has members. */
  hasMembers(partition: number, group: string): boolean {
    return this.#shards.get(partition)?.groups.get(group)?.isEmpty === false;
  }

  /** The members find who leads now. */
  #unload(partition: number, shard: Shard): void {
    shard.unwatch();
    if (this.#shards.get(partition) === shard) this.#shards.delete(partition);
    for (const group of shard.groups.values()) group.close({ refusal: 'notCoordinator' });
  }
}
