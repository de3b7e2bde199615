/**
 * Tracks the durable index of a log, which is the highest index that has been fsynced. Assumes that writes complete
 * in order.
 */

import { type LogIndex } from './types.js';

interface Write {
  readonly sequence: number;
  /** Last index that this write makes durable. Lowered if the log is truncated. */
  last: LogIndex;
}

export class DurabilityTracker {
  #index: LogIndex;
  #submitted: LogIndex;
  #writes: Write[] = [];

  constructor(index: LogIndex) {
    this.#index = index;
    this.#submitted = index;
  }

  /** Highest log index that is durable. */
  get index(): LogIndex {
    return this.#index;
  }

  /** Highest log index that has been submitted to storage, whether or not it is durable yet. */
  get submittedIndex(): LogIndex {
    return this.#submitted;
  }

  /**
   * Records that a write was submitted to storage. `sequence` identifies the write, and `last` is the highest log
   * index that it covers.
   */
  submitted(sequence: number, last: LogIndex): void {
    this.#writes.push({ sequence, last });
    this.#submitted = last;
  }

  /**
   * Records that all writes up to `sequence` are durable. Truncation lowers the last index of each pending write. A
   * write that completes after a truncation therefore never marks the replacement entries as durable (the ABA race
   * in etcd's async storage tests).
   */
  persisted(sequence: number): void {
    let done = 0;
    for (const write of this.#writes) {
      if (write.sequence > sequence) break;
      if (write.last > this.#index) this.#index = write.last;
      done += 1;
    }
    if (done > 0) this.#writes = this.#writes.slice(done);
  }

  /** Caps the durable index and all pending writes at `last`, after a truncation. */
  truncateTo(last: LogIndex): void {
    for (const write of this.#writes) if (write.last > last) write.last = last;
    if (this.#index > last) this.#index = last;
    if (this.#submitted > last) this.#submitted = last;
  }
}
