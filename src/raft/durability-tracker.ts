/** Tracks the durable index of a log. Assumes that writes complete in order. */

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

  /** Records that write `sequence`, which covers the log up to `last`, was submitted to storage. */
  submitted(sequence: number, last: LogIndex): void {
    this.#writes.push({ sequence, last });
    this.#submitted = last;
  }

  /**
   * Records that all writes up to `sequence` are durable. A truncation lowers the last index of pending writes, so
   * a late completion never covers the entries that replaced theirs (the ABA race in etcd's async storage tests).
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
