/**
 * Checks membership changes and elections. A leader may propose a membership only after the previous membership and
 * an entry of its own term are committed (I11). A leader must have votes from a quorum of the active membership
 * (I12).
 */

import type { Committed, MembershipAt } from './committed.js';
import type { ReplicaChange, ReplicaView } from './replica-view.js';
import { assertInvariant } from './violation.js';

export class Memberships {
  readonly #committed: Committed;
  /** Brokers that granted a vote, keyed by "group/term/candidate". */
  readonly #votes = new Map<string, Set<string>>();

  constructor(committed: Committed) {
    this.#committed = committed;
  }

  voted(group: number, term: number, candidate: string, voter: string): void {
    const key = `${String(group)}/${String(term)}/${candidate}`;
    this.#votes.set(key, (this.#votes.get(key) ?? new Set([candidate])).add(voter));
  }

  check({ view, before }: ReplicaChange): void {
    const { group, broker, memberships, role, term } = view;
    const newest = memberships.at(-1);
    if (newest !== undefined) {
      const { terms } = this.#committed.committedLog(group);
      const earlier = memberships.at(-2)?.index ?? 0;
      const facts = { group, broker, newest: newest.index, earlier, committed: terms.length - 1 };
      assertInvariant(
        earlier < terms.length,
        'I11',
        'a membership change must wait until the previous one is committed',
        facts,
      );
      // Index 1 is exempt. The initial leader writes it, so no other leader can have proposed an earlier
      // membership.
      const isOwn = role === 'leader' && newest.term === term && newest.index > 1;
      assertInvariant(
        !isOwn || (terms.at(-1) ?? 0) >= term,
        'I11',
        'a new leader must commit an entry in its term before it changes the membership',
        facts,
      );
    }
    if (role === 'leader' && (before.role !== 'leader' || before.term !== term)) this.#checkElection(view);
  }

  #checkElection(view: ReplicaView): void {
    const { group, term, broker } = view;
    const votes = this.#votes.get(`${String(group)}/${String(term)}/${broker}`) ?? new Set([broker]);
    const known = this.#committed.membershipsOf(view).slice(-2);
    // The initial leader needs no vote messages, because every replica is created with a vote for it in term 1.
    const isInitialLeader = ({ index, voters }: MembershipAt): boolean =>
      term === 1 && index === 0 && voters[0] === broker;
    const wins = ({ voters }: MembershipAt): boolean =>
      2 * voters.filter((voter) => votes.has(voter)).length > voters.length;
    const facts = { group, term, broker, votes: [...votes], known };
    assertInvariant(
      known.some(isInitialLeader) || known.some(wins),
      'I12',
      'a leader must have votes from a quorum',
      facts,
    );
  }
}
