/**
 * Tracks whether this broker is under heavy load from processing thousands of Raft groups. Its peers are then
 * usually under the same load and respond slowly.
 */

import type { Clock } from './clock.js';

/**
 * Time after heavy or background load, such as mass partition creation or elections, during which failure detection
 * still uses the extended heartbeat timeout.
 */
const RECENT_LOAD_WINDOW_MS = 5_000;
/**
 * Time after the last `markHeavy` call during which the load counts as heavy and the ready loop batches more input
 * per pass.
 */
const HEAVY_LOAD_WINDOW_MS = 200;

export class Workload {
  readonly #clock: Clock;
  #heavyAtMs = -Infinity;
  #busyAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records heavy load. Callers invoke it repeatedly while the load lasts. */
  markHeavy(): void {
    this.#heavyAtMs = this.#clock.monotonicMs();
    this.markBusy();
  }

  /**
   * Records background load, which extends the heartbeat timeout but does not change batching in the ready loop.
   */
  markBusy(): void {
    this.#busyAtMs = this.#clock.monotonicMs();
  }

  get isHeavy(): boolean {
    return this.#clock.monotonicMs() - this.#heavyAtMs < HEAVY_LOAD_WINDOW_MS;
  }

  get wasHeavyLately(): boolean {
    return this.#clock.monotonicMs() - this.#busyAtMs < RECENT_LOAD_WINDOW_MS;
  }
}
