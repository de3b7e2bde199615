/**
 * Enforces per-user byte rate quotas for produce and fetch requests on this broker. A user who exceeds the quota is
 * throttled until the average rate drops to the quota.
 */

import { USERS_MAX } from '../../base/limits.js';
import type { Clock } from '../../broker/base/clock.js';

export type Direction = 'write' | 'read';

/**
 * Burst allowance, in milliseconds of quota. After an idle period, a user may transfer this much without being
 * throttled.
 */
const BURST_MS = 1_000;

/** Rate limiter for one user's quota. */
export interface Throttle {
  /** Maximum number of bytes to transfer in one response. */
  readonly bytesMax: number;
  /** Returns the time to wait before transferring more bytes. */
  delayMs(direction: Direction): number;
  /** Records transferred bytes against the quota. */
  record(direction: Direction, bytes: number): void;
}

export const UNLIMITED: Throttle = { bytesMax: Infinity, delayMs: () => 0, record: () => undefined };

export class Quotas {
  readonly #clock: Clock;
  /**
   * Time when the recorded bytes would finish transferring at the quota rate, keyed by direction and user. The
   * throttle delay is computed from this time.
   */
  readonly #throttledUntilMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  throttleFor(user: string, bytesPerSecond: number): Throttle {
    if (bytesPerSecond === 0) return UNLIMITED;
    const throttledUntilMs = (direction: Direction): number =>
      this.#throttledUntilMs.get(`${direction} ${user}`) ?? -Infinity;
    return {
      bytesMax: bytesPerSecond,
      delayMs: (direction) => Math.max(0, throttledUntilMs(direction) - this.#clock.monotonicMs()),
      record: (direction, bytes) => {
        const sinceMs = Math.max(throttledUntilMs(direction), this.#clock.monotonicMs() - BURST_MS);
        this.#throttledUntilMs.set(`${direction} ${user}`, sinceMs + (bytes * 1_000) / bytesPerSecond);
        if (this.#throttledUntilMs.size > 2 * USERS_MAX) this.#evictIdle();
      },
    };
  }

  #evictIdle(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [key, throttledUntilMs] of this.#throttledUntilMs) {
      if (throttledUntilMs < nowMs - BURST_MS) this.#throttledUntilMs.delete(key);
    }
  }
}
