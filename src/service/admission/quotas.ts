/**
 * Enforces per-user produce and fetch byte rate quotas on this broker. A user who exceeds the quota is delayed
 * until the average rate is back within it.
 */

import { USERS_MAX } from '../../base/limits.js';
import type { Clock } from '../../broker/base/clock.js';

export type Direction = 'write' | 'read';

/**
 * Burst allowance: a user who has been idle may transfer this many milliseconds' worth of quota without being
 * throttled.
 */
const BURST_MS = 1_000;

/** Rate limiter for one user's quota. */
export interface Pace {
  /** Maximum number of bytes to transfer in one response. */
  readonly bytesMax: number;
  /** Returns the time to wait before transferring more bytes. */
  delayMs(direction: Direction): number;
  /** Records transferred bytes against the quota. */
  moved(direction: Direction, bytes: number): void;
}

export const UNLIMITED: Pace = { bytesMax: Infinity, delayMs: () => 0, moved: () => undefined };

export class Quotas {
  readonly #clock: Clock;
  /** Time at which all recorded bytes will have been paid off at the quota rate, keyed by direction and user. */
  readonly #throughMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  paceOf(user: string, bytesPerSecond: number): Pace {
    if (bytesPerSecond === 0) return UNLIMITED;
    const throughMs = (direction: Direction): number =>
      this.#throughMs.get(`${direction} ${user}`) ?? -Infinity;
    return {
      bytesMax: bytesPerSecond,
      delayMs: (direction) => Math.max(0, throughMs(direction) - this.#clock.monotonicMs()),
      moved: (direction, bytes) => {
        const sinceMs = Math.max(throughMs(direction), this.#clock.monotonicMs() - BURST_MS);
        this.#throughMs.set(`${direction} ${user}`, sinceMs + (bytes * 1_000) / bytesPerSecond);
        if (this.#throughMs.size > 2 * USERS_MAX) this.#forgetIdle();
      },
    };
  }

  #forgetIdle(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [key, throughMs] of this.#throughMs) {
      if (throughMs < nowMs - BURST_MS) this.#throughMs.delete(key);
    }
  }
}
