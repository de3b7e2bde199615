/**
 * Has long answers made one after the other, a piece in each turn of the event loop. Side by side, a thousand descriptions of
 * a large topic would all be in memory at once, and each turn would take a piece of every one.
 */

import type { Clock } from '../../broker/base/clock.js';

export class LongAnswers {
  readonly #clock: Clock;
  /** The next one first; one for each call that is open at most. */
  readonly #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when the next piece of an answer may be made. One that has had a turn goes before all that have not. */
  turn(hadTurn: boolean): Promise<void> {
    if (this.#waiting.length === 0) this.#plan();
    return new Promise((resolve) => {
      if (hadTurn) this.#waiting.unshift(resolve);
      else this.#waiting.push(resolve);
    });
  }

  #plan(): void {
    this.#clock.defer(() => {
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#plan();
    });
  }
}
