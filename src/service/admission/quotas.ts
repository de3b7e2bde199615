/** How much each user writes and reads at this broker: whoever is beyond its quota waits until that is made up for. */

import { USERS_MAX } from '../../base/limits.js';
import type { Clock } from '../../broker/base/clock.js';

export type Direction = 'write' | 'read';

/** What a user who was idle may move at once, by the time that it takes. */
const BURST_MS = 1_000;

/** How fast a caller may go. */
export interface Pace {
  /** Bytes that should be moved at once, at most. */
  readonly bytesMax: number;
  /** How long to wait before more is moved. */
  delayMs(direction: Direction): number;
  /** Counts what was moved. */
  moved(direction: Direction, bytes: number): void;
}

export const UNLIMITED: Pace = { bytesMax: Infinity, delayMs: () => 0, moved: () => undefined };

export class Quotas {
  readonly #clock: Clock;
  /** When all that was moved is through at the pace of the quota, by direction and user. */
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
