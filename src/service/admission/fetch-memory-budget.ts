/**
 * Limits the total memory used by a broker's fetch responses. Memory is reserved from the log read until the
 * response has been sent. When the memory budget is exhausted, fetches wait in a queue. Small fetches have a
 * separate queue, so that caught-up consumers do not wait behind lagging consumers.
 */

import type { MemoryBudget } from '../../base/memory-pool.js';
import type { Clock } from '../../broker/base/clock.js';

/** Fraction of the free memory budget that one fetch may use. */
const FETCH_BUDGET_FRACTION = 1 / 16;
/** Maximum size of a small fetch. Small fetches use their own queue and a reserved part of the budget. */
export const SMALL_FETCH_BYTES_MAX = 65_536;
/** Fraction of the memory budget that only small fetches can use. */
const SMALL_FETCH_RESERVED_FRACTION = 1 / 8;
/**
 * Maximum time that an unread response counts against the memory budget. The value is `unreadStallMsMax` plus two
 * intervals of the listener's stalled-client check.
 */
export const FETCH_LEASE_MS_MAX = 12_000;

/** The memory reserved for one fetch. */
export interface Lease {
  /**
   * Resizes the memory reservation to the number of bytes actually read. The reservation is held until
   * `onDelivered` calls back, or released immediately if `onDelivered` is omitted.
   *
   * The reservation expires after `FETCH_LEASE_MS_MAX`. After that, the listener's limit on unread responses
   * applies, and the listener disconnects stalled clients.
   */
  retain(bytes: number, onDelivered?: (listener: () => void) => void): void;
}

interface Waiter {
  readonly bytes: number;
  admit(): void;
}

export class FetchMemoryBudget {
  readonly #memory: MemoryBudget;
  readonly #clock: Clock;
  /**
   * Separate FIFO queues for small and large fetches that are waiting for memory. Each open request has at most one
   * entry.
   */
  readonly #small = new Set<Waiter>();
  readonly #large = new Set<Waiter>();

  constructor(memory: MemoryBudget, clock: Clock) {
    this.#memory = memory;
    this.#clock = clock;
  }

  /**
   * Current size limit for one fetch, computed as a fraction of the free memory budget. Under load, fetches
   * therefore return less data instead of blocking.
   */
  get bytesPerFetchMax(): number {
    const freeBytes = this.#memory.freeBytes - this.#reservedBytes;
    return Math.max(SMALL_FETCH_BYTES_MAX, Math.floor(freeBytes * FETCH_BUDGET_FRACTION));
  }

  /**
   * Reserves memory for a read of up to `bytes`. Resolves to undefined if `waitMs` elapses or `signal` aborts
   * first.
   */
  acquire(bytes: number, waitMs: number, signal?: AbortSignal): Promise<Lease | undefined> {
    const queue = bytes <= SMALL_FETCH_BYTES_MAX ? this.#small : this.#large;
    if (bytes === 0 || (queue.size === 0 && this.#fits(bytes))) return Promise.resolve(this.#lease(bytes));
    if (signal?.aborted === true) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const finish = (lease?: Lease): void => {
        cancel();
        signal?.removeEventListener('abort', abort);
        queue.delete(waiter);
        resolve(lease);
      };
      const abort = (): void => {
        finish();
        this.#admit();
      };
      const waiter = { bytes, admit: () => finish(this.#lease(bytes)) };
      const cancel = this.#clock.schedule(waitMs, abort);
      signal?.addEventListener('abort', abort);
      queue.add(waiter);
    });
  }

  get #reservedBytes(): number {
    return this.#memory.limitBytes * SMALL_FETCH_RESERVED_FRACTION;
  }

  #fits(bytes: number): boolean {
    return this.#memory.fits(bytes <= SMALL_FETCH_BYTES_MAX ? bytes : bytes + this.#reservedBytes);
  }

  #lease(reservedBytes: number): Lease {
    let heldBytes = reservedBytes;
    this.#memory.add(heldBytes);
    const resize = (bytes: number): void => {
      this.#memory.add(bytes - heldBytes);
      heldBytes = bytes;
      this.#admit();
    };
    return {
      retain: (bytes, onDelivered) => {
        resize(onDelivered === undefined ? 0 : bytes);
        if (heldBytes === 0) return;
        const cancel = this.#clock.schedule(FETCH_LEASE_MS_MAX, () => resize(0));
        onDelivered?.(() => {
          cancel();
          resize(0);
        });
      },
    };
  }

  #admit(): void {
    for (const queue of [this.#small, this.#large]) {
      for (const waiter of queue) {
        if (!this.#fits(waiter.bytes)) break;
        waiter.admit();
      }
    }
  }
}
