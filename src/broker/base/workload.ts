/**
 * Tracks whether this broker is under heavy load from processing thousands of Raft groups. Its peers are then
 * usually under the same load and respond slowly.
 */

import type { Clock } from './clock.js';

/**
 * Time after heavy or background load, such as mass partition creation or elections, during which failure detection
 * still uses the extended heartbeat timeout.
 */
const HEAVY_LATELY_MS = 5_000;
/**
 * Time after the last `markHeavy` call during which the load counts as heavy and the ready loop batches more input
 * per pass.
 */
const HEAVY_MS = 200;

export class Workload {
  readonly #clock: Clock;
  #heavyAtMs = -Infinity;
  #busyAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records heavy load. Callers invoke it repeatedly while the load lasts. */
  heavy(): void {
    this.#heavyAtMs = this.#clock.monotonicMs();
    this.busy();
  }

  /**
   * Records background load, which extends the heartbeat timeout but does not change batching in the ready loop.
   */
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
