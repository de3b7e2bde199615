/**
 * Divides a long-running asynchronous loop into steps that run as tasks of the `TaskScheduler`. On a busy broker, a
 * low priority gets only one task per tick. A step therefore covers a fixed time instead of a single item.
 */

import type { Priority, TaskClock, TaskScheduler } from './task-scheduler.js';

/** Duration of one step. */
export const STEP_MS = 1;
/** Maximum number of items per step. It also ends a step under a simulated clock, on which items take no time. */
export const STEP_ITEMS_MAX = 4_096;

export interface Scheduling {
  readonly tasks: TaskScheduler;
  readonly clock: Pick<TaskClock, 'monotonicMs'>;
}

/** Usage, before each item: `if (steps.isDue()) await steps.next();` */
export class TaskSteps {
  readonly #scheduling: Scheduling | undefined;
  #endMs = -Infinity;
  #items = 0;

  /** @param scheduling Undefined in programs that serve no requests. Their loops never yield. */
  constructor(scheduling: Scheduling | undefined) {
    this.#scheduling = scheduling;
  }

  /** Counts one item, and returns whether the loop must call `next` before processing it. */
  isDue(): boolean {
    if (this.#scheduling === undefined) return false;
    this.#items += 1;
    return this.#items >= STEP_ITEMS_MAX || this.#scheduling.clock.monotonicMs() >= this.#endMs;
  }

  /** Waits for a turn and starts the next step. */
  async next(priority: Priority = 'maintenance'): Promise<void> {
    if (this.#scheduling === undefined) return;
    const { tasks, clock } = this.#scheduling;
    await tasks.turn(priority, this);
    this.#endMs = clock.monotonicMs() + STEP_MS;
    this.#items = 0;
  }
}
