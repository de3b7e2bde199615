/**
 * Checks that a leader finds the point at which a follower's log matches its own in a bounded number of probes
 * (L4).
 */

import type { Append } from '../../src/raft/messages.js';
import type { Progress } from '../../src/raft/progress.js';
import { assertInvariant } from './violation.js';

/** Number of probes allowed in addition to one for each term in the two logs. */
const EXTRA_PROBES = 3;

/** One backward search through the leader's log for a follower's match index. */
interface Search {
  /** Log indexes probed so far, in descending order. A retried probe is recorded only once. */
  readonly indexes: number[];
  distinctTerms: number;
}

/**
 * Counts the probes that leaders send. Follower rejections are not counted, because pipelined appends that arrive
 * after their stream has closed can be rejected at every index without any probing.
 *
 * A search belongs to the leader's progress state for one incarnation of a follower. A new search starts when the
 * follower's disk is replaced, or when the link fails after a match was found.
 */
export class Probes {
  readonly #searches = new WeakMap<Readonly<Progress>, Search>();
  /** Highest number of probes in any one search, excluding its first probe. */
  probesMax = 0;

  /** @param distinctTerms Number of terms in the follower's log. Each term in either log may cost one probe. */
  appendSent(group: number, append: Append, progress: Readonly<Progress>, distinctTerms: number): void {
    if (progress.state !== 'probe') {
      this.#searches.delete(progress);
      return;
    }
    const { from, to, term, prevLogIndex: index } = append;
    let search = this.#searches.get(progress);
    const last = search?.indexes.at(-1);
    if (last === index) return;
    // A search only moves backwards, so a probe at a higher index starts a new search.
    if (search === undefined || (last !== undefined && index > last)) search = { indexes: [], distinctTerms };
    this.#searches.set(progress, search);
    search.indexes.push(index);
    search.distinctTerms = Math.max(search.distinctTerms, distinctTerms);
    const rejected = search.indexes.length - 1;
    if (rejected > this.probesMax) this.probesMax = rejected;
    const facts = { group, from, to, term, places: search.indexes, distinctTerms: search.distinctTerms };
    assertInvariant(
      rejected <= 2 * search.distinctTerms + EXTRA_PROBES,
      'L4',
      'a leader must backtrack by term, not by entry, when it probes a follower',
      facts,
    );
  }
}
