/**
 * Tracks the memberships in a Raft log: the base membership and the memberships stored in log entries.
 *
 * As in etcd/raft, a membership takes effect on a replica when the replica learns that the membership is committed.
 * In Ongaro's thesis (section 4.1), a membership takes effect on append. The thesis rule can stall an election when
 * a voter that is being removed has the longest log. That voter cannot campaign, and no other voter can win until
 * enough voters return (thesis figure 4.6).
 *
 * A restart can lose the commit index, so the active membership is also inferred from the log. A leader appends a
 * membership only after the previous membership is committed (changes.ts), so only the newest membership in a log
 * can be uncommitted.
 *
 * Two replicas that could win the same term therefore use equal or consecutive memberships, and the majorities of
 * those memberships overlap (I3, I12). A replica with an older membership cannot win, because it lacks an entry
 * that is durable on a majority of the intermediate membership.
 */

import { invariant } from '../base/invariant.js';
import type { Membership } from './membership.js';
import type { LogIndex } from './types.js';

/** A membership and the index of its log entry. The index is 0 for the initial membership. */
export interface MembershipAt {
  readonly index: LogIndex;
  readonly membership: Membership;
}

export class Memberships {
  /** The base membership of the log, followed by the memberships from log entries in ascending index order. */
  #known: MembershipAt[];

  constructor(before: MembershipAt, later: readonly MembershipAt[]) {
    this.#known = [before, ...later];
  }

  /** The latest membership in the log, whether or not it is committed. */
  get newest(): MembershipAt {
    const newest = this.#known.at(-1);
    invariant(newest !== undefined, 'the Raft log must have at least one membership configuration');
    return newest;
  }

  /** Returns the active membership for a replica whose commit index is `commit`. */
  active(commit: LogIndex): MembershipAt {
    const { newest } = this;
    return newest.index <= commit ? newest : (this.#known.at(-2) ?? newest);
  }

  /** Returns the latest membership at or before `index`, which must not be below the base of the log. */
  at(index: LogIndex): MembershipAt {
    const found = this.#known.findLast((one) => one.index <= index);
    invariant(found !== undefined, 'no Raft membership configuration was found for the log index', { index });
    return found;
  }

  push(index: LogIndex, membership: Membership): void {
    this.#known.push({ index, membership });
  }

  /** Removes the uncommitted memberships at `index` and above. */
  truncateFrom(index: LogIndex): void {
    while (this.#known.length > 1 && this.newest.index >= index) this.#known.pop();
  }

  /** Discards the memberships that were superseded at or before `index`. */
  compactTo(index: LogIndex): void {
    this.#known = [this.at(index), ...this.#known.filter((one) => one.index > index)];
  }
}
