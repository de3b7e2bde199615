/**
 * Checks that each term has at most one leader (I3), that a new leader has all committed entries (I10), and that
 * terms never decrease (I13).
 */

import type { Committed } from './committed.js';
import type { ReplicaChange } from './replica-view.js';
import { assertInvariant } from './violation.js';

export class ElectionSafety {
  /** Elected leaders, keyed by "group/term". */
  readonly #leaders = new Map<string, string>();
  readonly #latest = new Map<number, { readonly leader: string; readonly term: number }>();
  readonly #committed: Committed;

  constructor(committed: Committed) {
    this.#committed = committed;
  }

  /** Number of leaders elected so far. */
  get elections(): number {
    return this.#leaders.size;
  }

  /** Returns the broker that was elected in a term, or undefined if the term had no leader. */
  leaderOf(group: number, term: number): string | undefined {
    return this.#leaders.get(`${String(group)}/${String(term)}`)?.replace(/#\d+$/, '');
  }

  /** Returns the leader of the Raft group's highest term that had one. */
  latestLeaderOf(group: number): string {
    return this.#latest.get(group)?.leader ?? '';
  }

  check({ view, before }: ReplicaChange): void {
    const { group, term, broker, life } = view;
    assertInvariant(term >= before.term, 'I13', 'the term must not decrease', {
      group,
      broker,
      term,
      before: before.term,
    });
    if (view.role !== 'leader' || (before.role === 'leader' && before.term === term)) return;
    const key = `${String(group)}/${String(term)}`;
    const who = `${broker}#${String(life)}`;
    const known = this.#leaders.get(key);
    assertInvariant(known === undefined || known === who, 'I3', 'a term must have at most one leader', {
      group,
      term,
      known,
      who,
    });
    this.#leaders.set(key, who);
    if (term > (this.#latest.get(group)?.term ?? 0)) this.#latest.set(group, { leader: broker, term });
    this.#committed.checkLeader(view);
  }
}
