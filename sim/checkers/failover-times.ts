/** Measures the simulated time from the death of a leader's process to its Raft group's next commit (L6). */

import type { ReplicaView } from './replica-view.js';

interface Death {
  readonly atMs: number;
  readonly term: number;
}

export class FailoverTimes {
  /** Durations of the completed failovers in milliseconds, in order of completion. */
  readonly times: number[] = [];
  readonly #nowMs: () => number;
  readonly #newestTerm = new Map<number, number>();
  readonly #open = new Map<number, Death>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /**
   * Starts timing a failover for each Raft group that a dead process led. Ignores leaders that were already
   * superseded.
   */
  died(views: readonly ReplicaView[]): void {
    for (const { group, term, role } of views) {
      if (role !== 'leader' || term < (this.#newestTerm.get(group) ?? 0)) continue;
      if (!this.#open.has(group)) this.#open.set(group, { atMs: this.#nowMs(), term });
    }
  }

  led(group: number, term: number): void {
    this.#newestTerm.set(group, Math.max(term, this.#newestTerm.get(group) ?? 0));
  }

  /** Completes a Raft group's pending failover when an entry of a later term is first committed. */
  committed(group: number, term: number): void {
    const death = this.#open.get(group);
    if (death === undefined || term <= death.term) return;
    this.#open.delete(group);
    this.times.push(this.#nowMs() - death.atMs);
  }
}
