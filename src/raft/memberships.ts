/**
 * Tracks the memberships in a Raft log: the one at its base, and those in its entries.
 *
 * A membership takes effect on a replica when the replica knows that it is committed, as in etcd/raft. In Ongaro's
 * thesis (section 4.1), it takes effect when it is appended. With that rule, a voter that is being removed and has
 * the longest log can neither campaign nor let others win until enough other voters return (thesis figure 4.6).
 *
 * The active membership does not depend only on the commit index, which a restart can lose. A leader appends a
 * membership only after the previous one is committed (changes.ts), so every membership in a log except the newest
 * is committed. Two replicas that could win the same term therefore use equal or consecutive memberships, whose
 * majorities overlap (I3, I12). A replica with an older membership cannot win, because it lacks an entry that is
 * durable on a majority of the intermediate membership.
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
  /** The membership at the base of the log, followed by those in its entries in ascending index order. */
  #known: MembershipAt[];

  constructor(before: MembershipAt, later: readonly MembershipAt[]) {
    this.#known = [before, ...later];
  }

  /** The latest membership in the log, whether or not it is committed. */
  get newest(): MembershipAt {
    const newest = this.#known.at(-1);
    invariant(newest !== undefined, 'a log must have a membership');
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
    invariant(found !== undefined, 'every log index must have a membership', { index });
    return found;
  }

  push(index: LogIndex, membership: Membership): void {
    this.#known.push({ index, membership });
  }

  /** Removes the uncommitted memberships at `index` and above. */
  truncateFrom(index: LogIndex): void {
    while (this.#known.length > 1 && this.newest.index >= index) this.#known.pop();
  }

  /** Discards the memberships that precede the one that applies at `index`. */
  compactTo(index: LogIndex): void {
    this.#known = [this.at(index), ...this.#known.filter((one) => one.index > index)];
  }
}
