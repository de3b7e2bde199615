/** Checks that a consumer group's generation never decreases, even if its coordinator changes (I24). */

import { assertInvariant } from './violation.js';

export class GroupGenerations {
  /** Highest generation that any member has received, by consumer group. */
  readonly #newest = new Map<string, number>();

  newest(group: string): number {
    return this.#newest.get(group) ?? 0;
  }

  /** Checks the generation in a join response. `before` is the highest generation known when the join started. */
  joined(group: string, before: number, generation: number): void {
    const facts = { group, before, generation };
    assertInvariant(
      generation >= before,
      'I24',
      'the generation of a consumer group must not decrease',
      facts,
    );
    this.#newest.set(group, Math.max(this.newest(group), generation));
  }
}
