/** Checks that a group member's committed offset is neither lost nor overwritten by a fenced member (I26). */

import { holds } from './violation.js';

/** An offset commit from a group member. The offsets that one member process commits only increase. */
export interface MemberCommit {
  readonly generation: number;
  /** Sequence number of the member process. Within a generation, a higher number supersedes a lower one. */
  readonly process: number;
  readonly offset: number;
}

interface Place {
  /** Latest acknowledged commit. */
  newest: MemberCommit | undefined;
  /** Commits with an unknown outcome, which may be applied at any time or never. */
  readonly unsure: MemberCommit[];
}

export class GroupOffsets {
  /** Commit history, keyed by "group/partition". */
  readonly #places = new Map<string, Place>();

  #at(group: string, partition: number): Place {
    const name = `${group}/${String(partition)}`;
    const place = this.#places.get(name) ?? { newest: undefined, unsure: [] };
    this.#places.set(name, place);
    return place;
  }

  /** Returns the latest acknowledged commit. Call this before starting a commit or an offset fetch. */
  newest(group: string, partition: number): MemberCommit | undefined {
    return this.#at(group, partition).newest;
  }

  unsure(group: string, partition: number, commit: MemberCommit): void {
    this.#at(group, partition).unsure.push(commit);
  }

  /** @param before Latest acknowledged commit at the time the member sent `commit`. */
  acknowledged(
    group: string,
    partition: number,
    before: MemberCommit | undefined,
    commit: MemberCommit,
  ): void {
    const facts = { group, partition, before, commit };
    const isReplaced = before !== undefined && hasReplaced(before, commit);
    holds(!isReplaced, 'I26', 'a commit from a fenced member must be rejected', facts);
    const place = this.#at(group, partition);
    if (place.newest === undefined || !hasReplaced(place.newest, commit)) place.newest = commit;
  }

  /** @param before Latest acknowledged commit at the time the offset fetch started. */
  read(
    group: string,
    partition: number,
    before: MemberCommit | undefined,
    told: { readonly generation: number | undefined; readonly offset: number } | undefined,
  ): void {
    if (before === undefined) return;
    const facts = { group, partition, before, told };
    holds(told !== undefined, 'I26', "a consumer group's committed offset must not be lost", facts);
    const { generation = -1, offset } = told;
    const isNewer =
      generation > before.generation || (generation === before.generation && offset >= before.offset);
    // A member's own earlier commit with an unknown outcome may be applied after its later commit.
    const isOwn = this.#at(group, partition).unsure.some(
      (each) => each.process === before.process && each.generation === generation && each.offset === offset,
    );
    holds(isNewer || isOwn, 'I26', "a consumer group's committed offset must not move backwards", facts);
  }
}

function hasReplaced(one: MemberCommit, other: MemberCommit): boolean {
  if (one.generation !== other.generation) return one.generation > other.generation;
  return one.process > other.process;
}
