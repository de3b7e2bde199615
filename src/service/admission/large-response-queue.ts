/**
 * Builds large responses one at a time, one chunk per event loop iteration. If they were built concurrently, a
 * thousand descriptions of a large topic would be in memory together, and every iteration would process a chunk of
 * each.
 */

import type { Clock } from '../../broker/base/clock.js';

export class LargeResponseQueue {
  readonly #clock: Clock;
  /**
   * Callbacks of the waiting responses, in the order in which they will run. Each open request has at most one
   * entry.
   */
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Resolves when the caller may build its next chunk. A response that has already started takes priority over new
   * ones.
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
