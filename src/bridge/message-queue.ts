/**
 * Schedules requests. Requests from the same source run sequentially. Requests from different sources run
 * concurrently, up to the in-flight limit. The queue does not inspect message contents.
 */
import { invariant } from '../base/invariant.js';

/** Queue of in-flight requests. Tasks must not reject. */
export class MessageQueue {
  readonly #inFlightMax: number;
  readonly #tails = new Map<string, Promise<void>>();
  readonly #inFlight = new Set<{ readonly label: string }>();
  #barrier: Promise<void> = Promise.resolve();
  #waiters: (() => void)[] = [];

  constructor(inFlightMax: number) {
    invariant(inFlightMax >= 1, 'the in-flight limit must be at least 1', { inFlightMax });
    this.#inFlightMax = inFlightMax;
  }

  /** Labels of the in-flight requests, oldest first. */
  get labels(): string[] {
    return Array.from(this.#inFlight, ({ label }) => label);
  }

  /** Resolves when the number of in-flight requests is below the limit. */
  async waitForCapacity(): Promise<void> {
    while (this.#inFlight.size >= this.#inFlightMax) await this.#waitForCompletion();
  }

  /** Resolves when no requests are in flight. */
  async waitUntilIdle(): Promise<void> {
    while (this.#inFlight.size > 0) await this.#waitForCompletion();
  }

  /**
   * Queues `task`. The task starts after the most recent barrier and all earlier requests from `src` have
   * completed.
   */
  add(src: string, label: string, task: () => Promise<void>): Promise<void> {
    invariant(this.#inFlight.size < this.#inFlightMax, 'cannot add a request: the request queue is full');
    const message = { label };
    this.#inFlight.add(message);
    const start = Promise.all([this.#tails.get(src), this.#barrier]);
    const done = start.then(task).finally(() => {
      this.#inFlight.delete(message);
      if (this.#tails.get(src) === done) this.#tails.delete(src);
      this.#wake();
    });
    this.#tails.set(src, done);
    return done;
  }

  /** Adds a barrier task. Later requests from all sources wait until the barrier completes. */
  addBarrier(src: string, label: string, task: () => Promise<void>): Promise<void> {
    this.#barrier = this.add(src, label, task);
    return this.#barrier;
  }

  #waitForCompletion(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  #wake(): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  }
}
