/** Knows when this broker works through thousands of groups: its peers do so too then, and none of them answers soon. */

import type { Clock } from './clock.js';

/**
 * While a broker works through thousands of groups, that are made or have lost their leader, its peers do so too.
 * Silence is no sign of death then, nor for a while afterwards, unless it lasts longer than this. A broken connection is
 * one at once, as ever.
 */
const HEAVY_LATELY_MS = 5_000;
/** It counts as over after this time without more; until then the ready loop gathers more input before each pass. */
const HEAVY_MS = 200;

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
    return this.#clock.monotonicMs() - this.#heavyAtMs < HEAVY_MS;
  }

  get wasHeavyLately(): boolean {
    return this.#clock.monotonicMs() - this.#busyAtMs < HEAVY_LATELY_MS;
  }
}
