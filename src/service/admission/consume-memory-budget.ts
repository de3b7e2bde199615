/**
 * Limits the total memory used by a broker's consume streams, including data that clients have not read yet. When
 * the memory budget is exhausted, a stream waits until other clients read their data or disconnect.
 * src/rpc/unread-responses.ts closes the streams of stalled clients.
 */

import type { Clock } from '../../broker/base/clock.js';
import { LIMITS } from '../../broker/base/limits.js';
import { BATCH_BYTES_MAX } from '../../base/limits.js';

/** Maximum number of consume streams that read from the log concurrently. Other streams wait in a queue. */
export const CONSUME_READS_MAX = 4;

/** A consume stream that holds part of the memory budget. */
export interface Holder {
  /** Called when memory may have become available, so that the stream can retry `tryAcquire`. */
  wake(): void;
}

export class ConsumeMemoryBudget {
  readonly #clock: Clock;
  readonly #held = new Map<Holder, number>();
  /** Streams that are currently reading from the log. */
  readonly #reading = new Set<Holder>();
  /** Streams that are waiting for memory, in arrival order. */
  readonly #waiting = new Set<Holder>();
  #bytes = 0;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Reserves memory for one maximum-size batch. Call this method after the client has received all data sent so
   * far. Returns false if the memory budget is exhausted or too many streams are reading. In that case,
   * `holder.wake` is called when the stream can retry.
   */
  tryAcquire(holder: Holder): boolean {
    this.#set(holder, 0);
    if (this.#freeSlots <= 0) {
      this.#waiting.add(holder);
      this.#wakeNext();
      return false;
    }
    this.#waiting.delete(holder);
    this.#reading.add(holder);
    this.#set(holder, BATCH_BYTES_MAX);
    return true;
  }

  /** Marks the stream's read as complete and replaces its reservation with the number of bytes actually read. */
  completeRead(holder: Holder, bytes: number): void {
    this.#reading.delete(holder);
    this.#set(holder, bytes);
    this.#wakeNext();
  }

  release(holder: Holder): void {
    this.#waiting.delete(holder);
    this.completeRead(holder, 0);
  }

  /**
   * Wakes waiting streams in a later event loop iteration. Otherwise, a thousand streams that start at once would
   * block the event loop.
   */
  #wakeNext(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    if (this.#freeSlots <= 0) return;
    this.#isScheduled = true;
    this.#clock.defer(() => {
      this.#isScheduled = false;
      let freeSlots = this.#freeSlots;
      for (const next of this.#waiting) {
        if (freeSlots <= 0) return;
        freeSlots -= 1;
        this.#waiting.delete(next);
        next.wake();
      }
    });
  }

  /** Number of additional streams that can start a read now. */
  get #freeSlots(): number {
    const batchesThatFit = Math.floor((LIMITS.consumeBytesMax - this.#bytes) / BATCH_BYTES_MAX);
    return Math.min(batchesThatFit, CONSUME_READS_MAX - this.#reading.size);
  }

  #set(holder: Holder, bytes: number): void {
    this.#bytes += bytes - (this.#held.get(holder) ?? 0);
    if (bytes === 0) this.#held.delete(holder);
    else this.#held.set(holder, bytes);
  }
}
