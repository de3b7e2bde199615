/**
 * Checks the leadership history. Each recorded leader must have been elected in that term, each term must appear
 * only once, and all brokers must store a change under the same sequence number. Every change must have a
 * known cause (I28).
 */

import type { LeadershipChange } from '../../src/cluster/leadership-change.js';
import type { LeadershipHistoryView } from '../../src/cluster/leadership-history.js';
import type { ElectionSafety } from './election-safety.js';
import { assertInvariant } from './violation.js';

export class LeadershipHistoryChecker {
  /** Whether a change with the cause UNKNOWN is a violation. */
  requiresCause = true;
  readonly #elections: ElectionSafety;
  /**
   * Changes by sequence number, as first observed. A change that was trimmed before it was observed is undefined.
   */
  readonly #changes: (LeadershipChange | undefined)[] = [];
  /** The "group/term" key of every observed change. */
  readonly #terms = new Set<string>();

  constructor(elections: ElectionSafety) {
    this.#elections = elections;
  }

  /** Number of changes observed. */
  get count(): number {
    return this.#changes.length;
  }

  /**
   * Checks a broker's history entries that were not seen before, and that its latest entry matches other brokers.
   */
  check(broker: string, history: LeadershipHistoryView): void {
    const { lastSequence, trimmedSequence } = history;
    for (let sequence = this.#changes.length + 1; sequence <= lastSequence; sequence++) {
      const change = history.at(sequence);
      assertInvariant(
        change !== undefined || sequence <= trimmedSequence,
        'I17',
        'the leadership history must have no gaps',
        {
          broker,
          sequence,
          trimmedSequence,
          lastSequence,
        },
      );
      if (change !== undefined) this.#checkNew(change);
      this.#changes.push(change);
    }
    const newest = history.at(lastSequence);
    const known = this.#changes[lastSequence - 1];
    if (newest === undefined || known === undefined) return;
    const same = newest.group === known.group && newest.term === known.term;
    assertInvariant(same, 'I17', 'a sequence number must identify the same leader change on all brokers', {
      broker,
      newest,
      known,
    });
  }

  #checkNew(change: LeadershipChange): void {
    const { group, term, leader, previousLeader, previousTerm } = change;
    const key = `${String(group)}/${String(term)}`;
    assertInvariant(!this.#terms.has(key), 'I17', 'a term must appear only once in the leadership history', {
      change,
    });
    this.#terms.add(key);
    const led = this.#elections.leaderOf(group, term);
    assertInvariant(led === leader, 'I3', 'a leader in the leadership history must have been elected', {
      change,
      led,
    });
    const hasCause = change.cause !== 'UNKNOWN' || !this.requiresCause;
    assertInvariant(hasCause, 'I28', 'a leader change must have a known cause', { change });
    if (previousTerm === 0) return;
    const ledBefore = this.#elections.leaderOf(group, previousTerm);
    assertInvariant(
      ledBefore === previousLeader,
      'I3',
      'a previous leader in the leadership history must have been elected',
      {
        change,
        ledBefore,
      },
    );
    assertInvariant(previousTerm < term, 'I13', 'a leader change must increase the term', { change });
  }
}
