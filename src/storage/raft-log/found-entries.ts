/** Entries that a read has found so far, in their order, up to a number of payload bytes. */
import type { Entry, LogIndex } from '../../raft/types.js';
import type { Stretch } from '../segments/stored-log.js';

export class FoundEntries implements Stretch {
  readonly entries: Entry[] = [];
  #next: LogIndex;
  #bytesLeft: number;
  #isFull = false;

  constructor(from: LogIndex, bytesMax: number) {
    this.#next = from;
    this.#bytesLeft = bytesMax;
  }

  /** Index of the next entry to find. */
  get next(): LogIndex {
    return this.#next;
  }

  get bytesLeft(): number {
    return this.#bytesLeft;
  }

  /** False once no further entry fits. */
  get hasRoom(): boolean {
    return !this.#isFull;
  }

  /** Takes those that fit; the very first always does. None are left to find when `more` goes no further. */
  add({ entries, next }: Stretch): void {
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
