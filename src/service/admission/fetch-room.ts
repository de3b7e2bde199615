/**
 * Bounds the records that all fetches of a broker hold together, from the read until the answer has left the process. A fetch
 * that finds no room waits for its turn. Small ones have a queue of their own: readers at the end of a log do not wait for those of old
 * records.
 */

import type { Clock } from '../../broker/base/clock.js';

/** Bytes of records that all fetches of a broker hold, and the part of what is free that one of them may take. */
export const FETCH_ROOM_BYTES = 134_217_728;
/** Bytes of records that all fetches of a broker hold, and the part of what is free that one of them may take. */
const FETCH_ROOM_SHARE = 1 / 16;
/** Fetches of up to this size have that much room besides. */
export const SMALL_FETCH_BYTES = 65_536;
/** Fetches of up to this size have that much room besides. */
const SMALL_FETCH_ROOM_BYTES = 16_777_216;
/** How long an unread answer counts there: `unreadStallMsMax`, and two looks of its listener. */
export const FETCH_LEASE_MS_MAX = 12_000;

/** The room of one fetch. */
export interface Lease {
  /**
   * The fetch has read `bytes`, and keeps them until `onDelivered` calls back; without it, not at all. After
   * `fetchLeaseMsMax` they are the listener's to count, which ends clients that do not read.
   */
  holds(bytes: number, onDelivered?: (listener: () => void) => void): void;
}

interface Waiter {
  readonly bytes: number;
  admit(): void;
}

export class FetchRoom {
  readonly #clock: Clock;
  /** Fetches that wait, in the order in which they came; one for each call that is open at most. */
  readonly #small = new Set<Waiter>();
  readonly #large = new Set<Waiter>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** What one fetch should read at most now: a part of what is free, so that many get less rather than nothing. */
  get shareBytes(): number {
    const freeBytes = FETCH_ROOM_BYTES - this.#bytes;
    return Math.max(SMALL_FETCH_BYTES, Math.floor(freeBytes * FETCH_ROOM_SHARE));
  }

  /** Room for a read of up to `bytes`; undefined when there was none within `waitMs`, or before `signal` aborted. */
  enter(bytes: number, waitMs: number, signal?: AbortSignal): Promise<Lease | undefined> {
    const queue = bytes <= SMALL_FETCH_BYTES ? this.#small : this.#large;
    if (bytes === 0 || (queue.size === 0 && this.#fits(bytes))) return Promise.resolve(this.#lease(bytes));
    if (signal?.aborted === true) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const finish = (lease?: Lease): void => {
        cancel();
        signal?.removeEventListener('abort', giveUp);
        queue.delete(waiter);
        resolve(lease);
      };
      const giveUp = (): void => {
        finish();
        this.#admit();
      };
      const waiter = { bytes, admit: () => finish(this.#lease(bytes)) };
      const cancel = this.#clock.schedule(waitMs, giveUp);
      signal?.addEventListener('abort', giveUp);
      queue.add(waiter);
    });
  }

  #fits(bytes: number): boolean {
    const extraBytes = bytes <= SMALL_FETCH_BYTES ? SMALL_FETCH_ROOM_BYTES : 0;
    return this.#bytes + bytes <= FETCH_ROOM_BYTES + extraBytes;
  }

  #lease(reservedBytes: number): Lease {
    let heldBytes = reservedBytes;
    this.#bytes += heldBytes;
    const resize = (bytes: number): void => {
      this.#bytes += bytes - heldBytes;
      heldBytes = bytes;
      this.#admit();
    };
    return {
      holds: (bytes, onDelivered) => {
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
