/** The calls that wait for the records of one partition to reach an offset. */

import type { Offset } from '../../records/offset.js';
import type { Clock } from '../base/clock.js';

/** Long polls that wait at one partition; further ones are answered at once, empty. */
const POLLS_MAX = 10_000;

interface Poll {
  readonly offset: Offset;
  readonly wake: () => void;
}

export class OffsetPolls {
  readonly #clock: Clock;
  readonly #polls = new Set<Poll>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Has `wake` called whenever there may be something at `offset`. The returned function ends that. */
  add(offset: Offset, wake: () => void): () => void {
    const poll: Poll = { offset, wake };
    this.#polls.add(poll);
    return () => {
      this.#polls.delete(poll);
    };
  }

  /**
   * Resolves once there may be something at `offset`, when `signal` is aborted, and after `waitMs` at the latest; at once
   * when too many wait.
   */
  reached(offset: Offset, waitMs: number, signal?: AbortSignal): Promise<void> {
    if (this.#polls.size >= POLLS_MAX || signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const finish = (): void => {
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

  /** Wakes whoever waits for an offset below this one. */
  wakeBelow(offset: Offset): void {
    for (const poll of this.#polls) if (poll.offset < offset) poll.wake();
  }

  wakeAll(): void {
    for (const poll of this.#polls) poll.wake();
  }
}
