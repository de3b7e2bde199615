/** Stores the term of every log entry, run-length encoded. A log with millions of entries has only a few runs. */

import { asLogIndex, type LogIndex, type Term } from './types.js';

/** A run of consecutive entries with the same term. It ends where the next run starts. */
export interface TermRun {
  readonly term: Term;
  readonly first: LogIndex;
}

/** The entry terms of a log recovered from disk. */
export interface RecoveredTerms {
  /** Returns the term of the entry at `index`, which must be in the log. */
  termAt(index: LogIndex): Term;
  /** The term runs, in the format of `Terms.runs`. If absent, recovery calls `termAt` for every entry. */
  readonly termRuns?: readonly TermRun[];
}

export class Terms {
  /** Runs in ascending index order. The first run starts at the base index of the log. */
  #runs: TermRun[];

  /** @param index The base index of the log, whose entry has `term`. Both are 0 if the log was never compacted. */
  constructor(index: LogIndex, term: Term) {
    this.#runs = [{ term, first: index }];
  }

  /** Loads the terms up to `last` from a recovered log that has the same base index. */
  recover(log: RecoveredTerms, last: LogIndex): void {
    if (log.termRuns !== undefined) {
      this.#runs = [...log.termRuns];
      return;
    }
    const [base] = this.#runs;
    for (let index = (base?.first ?? 0) + 1; index <= last; index++) {
      this.push(asLogIndex(index), log.termAt(asLogIndex(index)));
    }
  }

  /** The runs in ascending index order. The first run starts at the base index of the log. */
  get runs(): readonly TermRun[] {
    return this.#runs;
  }

  /**
   * Returns the term of the entry at `index`, or undefined below the base index. `index` must not exceed the last
   * index.
   */
  at(index: LogIndex): Term | undefined {
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      const run = this.#runs[i];
      if (run !== undefined && run.first <= index) return run.term;
    }
    return undefined;
  }

  push(index: LogIndex, term: Term): void {
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ term, first: index });
  }

  /** Removes the terms of the entries at `index` and above. */
  truncateFrom(index: LogIndex): void {
    while ((this.#runs.at(-1)?.first ?? -1) >= index) this.#runs.pop();
  }

  /** Makes `index` the base index and discards earlier runs. */
  compactTo(index: LogIndex, term: Term): void {
    this.#runs = [{ term, first: index }, ...this.#runs.filter((run) => run.first > index)];
  }

  /**
   * Returns the highest index at or below `index` whose term is at most `term`. If there is none, returns an index
   * before the first entry.
   */
  lastNotAbove(index: LogIndex, term: Term): LogIndex {
    let candidate: number = index;
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      const run = this.#runs[i];
      if (run === undefined || candidate < run.first) continue;
      if (run.term <= term) break;
      candidate = run.first - 1;
    }
    return asLogIndex(Math.max(0, candidate));
  }
}
