/**
 * Bounds what all consume streams of a broker hold together, whether their clients read or not: one that finds no room
 * waits until others have read, or are gone. Streams that nobody reads are ended by src/rpc/unread.ts.
 */

import type { Clock } from '../../broker/base/clock.js';
import { LIMITS } from '../../broker/base/limits.js';
import { BATCH_BYTES_MAX } from '../../base/limits.js';

/** Consume streams that read from the log at a time: the others have their turn a moment later. */
export const CONSUME_READS_MAX = 4;

/** A stream, as far as its share goes. */
export interface Holder {
  /** There may be room now. */
  wake(): void;
}

export class ConsumeRoom {
  readonly #clock: Clock;
  readonly #held = new Map<Holder, number>();
  /** Those that read from the log now. */
  readonly #reading = new Set<Holder>();
  /** In the order in which they came. */
  readonly #waiting = new Set<Holder>();
  #bytes = 0;
  #isPlanned = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Called when the client has taken all that was sent: makes room for the next batch, whatever its size. Where there is
   * none, or others are reading, `holder` is woken when it may try again.
   */
  enter(holder: Holder): boolean {
    this.#set(holder, 0);
    if (this.#places <= 0) {
      this.#waiting.add(holder);
      this.#wakeNext();
      return false;
    }
    this.#waiting.delete(holder);
    this.#reading.add(holder);
    this.#set(holder, BATCH_BYTES_MAX);
    return true;
  }

  /** It has read, and sent this many bytes. */
  holds(holder: Holder, bytes: number): void {
    this.#reading.delete(holder);
    this.#set(holder, bytes);
    this.#wakeNext();
  }

  leave(holder: Holder): void {
    this.#waiting.delete(holder);
    this.holds(holder, 0);
  }

  /** In a turn of its own: a thousand streams that begin at once must not hold the broker up. */
  #wakeNext(): void {
    if (this.#isPlanned || this.#waiting.size === 0) return;
    if (this.#places <= 0) return;
    this.#isPlanned = true;
    this.#clock.defer(() => {
      this.#isPlanned = false;
      let places = this.#places;
      for (const next of this.#waiting) {
        if (places <= 0) return;
        places -= 1;
        this.#waiting.delete(next);
        next.wake();
      }
    });
  }

  /** How many may enter now. */
  get #places(): number {
    const room = Math.floor((LIMITS.consumeBytesMax - this.#bytes) / BATCH_BYTES_MAX);
    return Math.min(room, CONSUME_READS_MAX - this.#reading.size);
  }

  #set(holder: Holder, bytes: number): void {
    this.#bytes += bytes - (this.#held.get(holder) ?? 0);
    if (bytes === 0) this.#held.delete(holder);
    else this.#held.set(holder, bytes);
  }
}
