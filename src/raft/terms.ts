/** Stores the term of every log entry, run-length encoded. A log with millions of entries has only a few runs. */

import { asLogIndex, type LogIndex, type Term } from './types.js';

/** A run of consecutive log entries with the same term. A run ends where the next run starts. */
export interface TermRun {
  readonly term: Term;
  readonly first: LogIndex;
}

/** The entry terms of a log recovered from disk. */
export interface RecoveredTerms {
  /** Returns the term of the entry at `index`, which must be in the log. */
  termAt(index: LogIndex): Term;
  /**
   * The run-length encoded terms, in the format of `Terms.runs`. If omitted, recovery calls `termAt` for every
   * entry.
   */
  readonly termRuns?: readonly TermRun[];
}

export class Terms {
  /** Runs in ascending index order. The first run starts at the base index of the log. */
  #runs: TermRun[];

  /**
   * @param index The base index of the log. `term` is the term of the entry at that index. `index` and `term` are 0
   * if the log was never compacted.
   */
  constructor(index: LogIndex, term: Term) {
    this.#runs = [{ term, first: index }];
  }

  /**
   * Loads the terms of the entries up to `last` from a recovered log. The recovered log must have the same base
   * index as this instance.
   */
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
   * Searches backward from `index` and returns the index of the first entry found with a term of at most `term`. If
   * no entry matches, returns an index before the start of the log.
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
