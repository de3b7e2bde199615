/**
 * Limits the total memory used by a broker's consume streams, including data that clients have not read yet. When
 * the `consume` budget is exhausted, a stream waits until other clients read their data or disconnect.
 * src/rpc/unread-responses.ts closes the streams of stalled clients.
 */

import { BATCH_BYTES_MAX } from '../../base/limits.js';
import type { MemoryBudget } from '../../base/memory-pool.js';
import type { TaskScheduler } from '../../base/task-scheduler.js';

/** Maximum number of consume streams that read from the log concurrently. Other streams wait in a queue. */
export const CONSUME_READS_MAX = 4;

/** A consume stream that holds part of the memory budget. */
export interface Holder {
  /** Called when memory has been reserved for a waiting stream. Its next `tryAcquire` succeeds. */
  wake(): void;
}

export class ConsumeMemoryBudget {
  readonly #memory: MemoryBudget;
  readonly #tasks: TaskScheduler;
  /** The bytes held by each active stream. A stream that is waiting for new records has no entry. */
  readonly #held = new Map<Holder, number>();
  /** Streams that are currently reading from the log. */
  readonly #reading = new Set<Holder>();
  /** Streams that are waiting for memory, in arrival order. */
  readonly #waiting = new Set<Holder>();
  #isScheduled = false;

  constructor(memory: MemoryBudget, tasks: TaskScheduler) {
    this.#memory = memory;
    this.#tasks = tasks;
  }

  /**
   * Size limit for one read. The active streams divide half of the free memory, so that slow clients leave memory for
   * streams that start later. A read always returns at least one batch.
   */
  get bytesPerReadMax(): number {
    return Math.max(1, Math.floor(this.#memory.freeBytes / (2 * Math.max(1, this.#held.size))));
  }

  /** Counts a stream as active, and frees the data that it has sent. Call this method when the client has that data. */
  activate(holder: Holder): void {
    if (this.#reading.has(holder)) return;
    this.#set(holder, 0);
    this.#wakeNext();
  }

  /**
   * Reserves memory for one maximum-size batch. Returns false if the memory budget is exhausted, too many streams are
   * reading, or other streams are waiting. In that case, `holder.wake` is called when it is the stream's turn.
   */
  tryAcquire(holder: Holder): boolean {
    if (this.#reading.has(holder)) return true;
    this.#set(holder, 0);
    if (this.#waiting.size === 0 && this.#canRead) {
      this.#startRead(holder);
      return true;
    }
    this.#waiting.add(holder);
    this.#wakeNext();
    return false;
  }

  /** Marks the stream's read as complete and replaces its reservation with the number of bytes actually read. */
  completeRead(holder: Holder, bytes: number): void {
    this.#reading.delete(holder);
    this.#set(holder, bytes);
    this.#wakeNext();
  }

  /** Frees everything that a stream holds. Call this method when the stream becomes idle or ends. */
  release(holder: Holder): void {
    this.#waiting.delete(holder);
    this.completeRead(holder, 0);
    this.#held.delete(holder);
  }

  #startRead(holder: Holder): void {
    this.#reading.add(holder);
    this.#set(holder, BATCH_BYTES_MAX);
  }

  #wakeNext(): void {
    if (this.#isScheduled || this.#waiting.size === 0 || !this.#canRead) return;
    this.#isScheduled = true;
    const wakeFirst = (): void => {
      this.#isScheduled = false;
      const [next] = this.#waiting;
      if (next === undefined || !this.#canRead) return;
      this.#waiting.delete(next);
      this.#startRead(next);
      next.wake();
      this.#wakeNext();
    };
    this.#tasks.enqueue('client', wakeFirst, this);
  }

  get #canRead(): boolean {
    return this.#reading.size < CONSUME_READS_MAX && this.#memory.fits(BATCH_BYTES_MAX);
  }

  #set(holder: Holder, bytes: number): void {
    this.#memory.add(bytes - (this.#held.get(holder) ?? 0));
    this.#held.set(holder, bytes);
  }
}
