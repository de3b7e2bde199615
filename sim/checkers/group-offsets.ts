/** Checks that a group member's committed offset is neither lost nor overwritten by a fenced member (I26). */

import { assertInvariant } from './violation.js';

/** An offset commit from a group member. The offsets that one member process commits only increase. */
export interface MemberCommit {
  readonly generation: number;
  /** Sequence number of the member process. Within a generation, a higher number supersedes a lower one. */
  readonly process: number;
  readonly offset: number;
}

interface CommitHistory {
  /** Latest acknowledged commit. */
  newest: MemberCommit | undefined;
  /** Commits with an unknown outcome, which may be applied at any time or never. */
  readonly unknownOutcome: MemberCommit[];
}

export class GroupOffsets {
  /** Commit history, keyed by "group/partition". */
  readonly #histories = new Map<string, CommitHistory>();

  #at(group: string, partition: number): CommitHistory {
    const name = `${group}/${String(partition)}`;
    const history = this.#histories.get(name) ?? { newest: undefined, unknownOutcome: [] };
    this.#histories.set(name, history);
    return history;
  }

  /** Returns the latest acknowledged commit. Call this before starting a commit or an offset fetch. */
  newest(group: string, partition: number): MemberCommit | undefined {
    return this.#at(group, partition).newest;
  }

  unknownOutcome(group: string, partition: number, commit: MemberCommit): void {
    this.#at(group, partition).unknownOutcome.push(commit);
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
    assertInvariant(!isReplaced, 'I26', 'a commit from a fenced member must be rejected', facts);
    const history = this.#at(group, partition);
    if (history.newest === undefined || !hasReplaced(history.newest, commit)) history.newest = commit;
  }

  /** @param before Latest acknowledged commit at the time the offset fetch started. */
  read(
    group: string,
    partition: number,
    before: MemberCommit | undefined,
    fetched: { readonly generation: number | undefined; readonly offset: number } | undefined,
  ): void {
    if (before === undefined) return;
    const facts = { group, partition, before, told: fetched };
    assertInvariant(
      fetched !== undefined,
      'I26',
      "a consumer group's committed offset must not be lost",
      facts,
    );
    const { generation = -1, offset } = fetched;
    const isNewer =
      generation > before.generation || (generation === before.generation && offset >= before.offset);
    // A member's own earlier commit with an unknown outcome may be applied after its later commit.
    const isOwn = this.#at(group, partition).unknownOutcome.some(
      (each) => each.process === before.process && each.generation === generation && each.offset === offset,
    );
    assertInvariant(
      isNewer || isOwn,
      'I26',
      "a consumer group's committed offset must not move backwards",
      facts,
    );
  }
}

function hasReplaced(one: MemberCommit, other: MemberCommit): boolean {
  if (one.generation !== other.generation) return one.generation > other.generation;
  return one.process > other.process;
}
