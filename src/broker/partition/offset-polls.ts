/** The long polls that are waiting for a partition's high watermark to pass an offset. */

import type { Offset } from '../../records/offset.js';
import type { Clock } from '../base/clock.js';

/**
 * Maximum number of `reached` calls waiting on one partition. Further calls return immediately. Consume streams and
 * Kafka fetches use `add` and do not count, because the stream and connection limits bound them.
 */
const POLLS_MAX = 10_000;

interface Poll {
  readonly offset: Offset;
  readonly wake: () => void;
}

export class OffsetPolls {
  readonly #clock: Clock;
  readonly #polls = new Set<Poll>();
  #timedCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Registers `wake` to be called whenever a record may be available at `offset`. Returns a function that
   * unregisters the callback.
   */
  add(offset: Offset, wake: () => void): () => void {
    const poll: Poll = { offset, wake };
    this.#polls.add(poll);
    return () => {
      this.#polls.delete(poll);
    };
  }

  /**
   * Resolves when a record may be available at `offset`, when `signal` is aborted, or after `waitMs`. Resolves
   * immediately if `POLLS_MAX` polls are already waiting.
   */
  reached(offset: Offset, waitMs: number, signal?: AbortSignal): Promise<void> {
    if (this.#timedCount >= POLLS_MAX || signal?.aborted === true) return Promise.resolve();
    this.#timedCount += 1;
    return new Promise((resolve) => {
      const finish = (): void => {
        this.#timedCount -= 1;
        cancel();
        end();
        signal?.removeEventListener('abort', finish);
        resolve();
      };
      const end = this.add(offset, finish);
      const cancel = this.#clock.schedule(waitMs, finish);
      signal?.addEventListener('abort', finish);
    });
  }

  /** Wakes the polls that are waiting for an offset below `offset`. */
  wakeBelow(offset: Offset): void {
    for (const poll of this.#polls) if (poll.offset < offset) poll.wake();
  }

  wakeAll(): void {
    for (const poll of this.#polls) poll.wake();
  }
}
