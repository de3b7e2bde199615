/**
 * Builds large responses sequentially, one chunk per event loop iteration. Building them concurrently could hold a
 * thousand descriptions of a large topic in memory at once. Every iteration would also have to process one chunk
 * per response.
 */

import type { Clock } from '../../broker/base/clock.js';

export class LargeResponseQueue {
  readonly #clock: Clock;
  /** Callbacks of the waiting responses, in execution order. Each open request has at most one entry. */
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resolves when the caller may build its next chunk. Partially built responses take priority over new responses.
   */
  nextChunk(hasStarted: boolean): Promise<void> {
    if (this.#waiting.length === 0) this.#scheduleNext();
    return new Promise((resolve) => {
      if (hasStarted) this.#waiting.unshift(resolve);
      else this.#waiting.push(resolve);
    });
  }

  #scheduleNext(): void {
    this.#clock.defer(() => {
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#scheduleNext();
    });
  }
}
