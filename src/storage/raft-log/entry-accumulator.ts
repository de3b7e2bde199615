/** Accumulates the entries of a read in log order, up to a limit on payload bytes. */
import type { Entry, LogIndex } from '../../raft/types.js';
import type { EntryRange } from '../segments/stored-log.js';

export class EntryAccumulator implements EntryRange {
  readonly entries: Entry[] = [];
  #next: LogIndex;
  #bytesLeft: number;
  #isFull = false;

  constructor(from: LogIndex, bytesMax: number) {
    this.#next = from;
    this.#bytesLeft = bytesMax;
  }

  /** Log index of the next entry to read. */
  get next(): LogIndex {
    return this.#next;
  }

  get bytesLeft(): number {
    return this.#bytesLeft;
  }

  /** Whether the result can accept more entries. */
  get hasCapacity(): boolean {
    return !this.#isFull;
  }

  /**
   * Adds the entries that fit within the byte limit. The first entry of a read is always added. The read ends if
   * the given range does not advance `next`.
   */
  add({ entries, next }: EntryRange): void {
    if (next === this.#next) this.#isFull = true;
    for (const entry of entries) {
      if (this.entries.length > 0 && entry.payload.length > this.#bytesLeft) {
        this.#isFull = true;
        this.#next = entry.index;
        return;
      }
      this.#bytesLeft -= entry.payload.length;
      this.entries.push(entry);
    }
    this.#next = next;
    if (this.#bytesLeft < 0) this.#isFull = true;
  }
}
