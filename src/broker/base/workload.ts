/** Knows when this broker works through thousands of groups: its peers do so too then, and none of them answers soon. */

import type { Clock } from './clock.js';
import { LIMITS } from './limits.js';

export class Workload {
  readonly #clock: Clock;
  #heavyAtMs = -Infinity;
  #busyAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Called again and again while there is so much to do. */
  heavy(): void {
    this.#heavyAtMs = this.#clock.monotonicMs();
    this.busy();
  }

  /** The same for work that leaves time for more. */
  busy(): void {
    this.#busyAtMs = this.#clock.monotonicMs();
  }

  get isHeavy(): boolean {
    return this.#clock.monotonicMs() - this.#heavyAtMs < LIMITS.heavyMs;
  }

  get wasHeavyLately(): boolean {
    return this.#clock.monotonicMs() - this.#busyAtMs < LIMITS.heavyLatelyMs;
  }
}
