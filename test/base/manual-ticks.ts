/** An event loop for `TaskScheduler` whose iterations are run by the test. */
import { setImmediate } from 'node:timers/promises';
import type { TaskClock } from '../../src/base/task-scheduler.js';

export class ManualTicks implements TaskClock {
  readonly #time: Pick<TaskClock, 'monotonicMs'>;
  #deferred: (() => void)[] = [];

  constructor(time: Pick<TaskClock, 'monotonicMs'>) {
    this.#time = time;
  }

  get isIdle(): boolean {
    return this.#deferred.length === 0;
  }

  monotonicMs(): number {
    return this.#time.monotonicMs();
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  soon(callback: () => void): void {
    process.nextTick(callback);
  }

  /** Runs one event loop iteration, including its promise callbacks. */
  async tick(): Promise<void> {
    await setImmediate();
    for (const callback of this.#deferred.splice(0)) callback();
    await setImmediate();
  }

  /** Runs iterations until nothing is deferred. */
  async drain(): Promise<void> {
    do await this.tick();
    while (!this.isIdle);
  }
}
