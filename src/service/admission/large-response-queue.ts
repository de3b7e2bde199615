/**
 * Builds large responses sequentially, one chunk per scheduler task. Building them concurrently could hold a thousand
 * descriptions of a large topic in memory at once.
 */

import type { TaskScheduler } from '../../base/task-scheduler.js';

export class LargeResponseQueue {
  readonly #tasks: TaskScheduler;
  /** Callbacks of the waiting responses, in execution order. Each open request has at most one entry. */
  readonly #waiting: (() => void)[] = [];

  constructor(tasks: TaskScheduler) {
    this.#tasks = tasks;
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
    const resumeFirst = (): void => {
      this.#waiting.shift()?.();
      if (this.#waiting.length > 0) this.#scheduleNext();
    };
    this.#tasks.enqueue('client', resumeFirst, this);
  }
}
