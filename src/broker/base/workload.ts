/**
 * Tracks whether this broker is under heavy load, from processing thousands of Raft groups or from client traffic. Under
 * such load, peers are usually busy too and respond slowly.
 */

import type { Clock } from './clock.js';

/**
 * Duration of the extended heartbeat timeout after heavy or background load ends. Examples of such load are mass
 * partition creation and mass elections.
 */
const RECENT_LOAD_WINDOW_MS = 5_000;
/**
 * Duration of the heavy load state after each `markHeavy` call. In this state, the ready loop batches more input
 * per pass.
 */
const HEAVY_LOAD_WINDOW_MS = 200;

export class Workload {
  readonly #clock: Clock;
  #heavyAtMs = -Infinity;
  #busyAtMs = -Infinity;
  #laggingAtMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records heavy load. Call this method repeatedly while the load lasts. */
  markHeavy(): void {
    this.#heavyAtMs = this.#clock.monotonicMs();
    this.markBusy();
  }

  /**
   * Records background load. Background load extends the heartbeat timeout but does not change batching in the
   * ready loop.
   */
  markBusy(): void {
    this.#busyAtMs = this.#clock.monotonicMs();
  }

  /** Records event loop lag or a request backlog. It extends the heartbeat timeout less than background load does. */
  markLagging(): void {
    this.#laggingAtMs = this.#clock.monotonicMs();
  }

  get wasLaggingLately(): boolean {
    return this.#clock.monotonicMs() - this.#laggingAtMs < RECENT_LOAD_WINDOW_MS;
  }

  get isHeavy(): boolean {
    return this.#clock.monotonicMs() - this.#heavyAtMs < HEAVY_LOAD_WINDOW_MS;
  }

  get wasHeavyLately(): boolean {
    return this.#clock.monotonicMs() - this.#busyAtMs < RECENT_LOAD_WINDOW_MS;
  }
}
