/**
 * The discrete-event scheduler that drives simulated time. Events are ordered by time and then by insertion. All
 * microtasks run between events, so the execution order is deterministic.
 */

/**
 * The process that an event belongs to. A paused owner's events are deferred, and a dead owner's events are
 * dropped.
 */
export interface Owner {
  readonly state: 'running' | 'paused' | 'dead';
  /** Defers an event that became due while the owner was paused. */
  hold(run: () => void): void;
}

/** Owner of the events that belong to no broker process: the network, the faults and the clients. */
export const OUTSIDE: Owner = { state: 'running', hold: () => undefined };

interface Event {
  readonly atMs: number;
  readonly sequence: number;
  readonly owner: Owner;
  run: (() => void) | undefined;
}

export class Scheduler {
  #nowMs = 0;
  #sequence = 0;
  #events = 0;
  /** Pending events, in a binary heap ordered by `isBefore`. */
  readonly #heap: Event[] = [];
  readonly #afterEvent: (owner: Owner) => void;

  /** @param afterEvent Called after each event and all the microtasks that it triggered have run. */
  constructor(afterEvent: (owner: Owner) => void) {
    this.#afterEvent = afterEvent;
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Number of events executed so far. */
  get events(): number {
    return this.#events;
  }

  /** Schedules `run` as an event of `owner` after `delayMs`. Returns a function that cancels the event. */
  after(delayMs: number, owner: Owner, run: () => void): () => void {
    const event: Event = {
      atMs: this.#nowMs + Math.max(0, delayMs),
      sequence: this.#sequence,
      owner,
      run,
    };
    this.#sequence += 1;
    this.#push(event);
    return () => {
      event.run = undefined;
    };
  }

  /**
   * Runs events until the time reaches `endMs` or until `isDone`, which is checked after every event, returns true.
   */
  async runUntil(endMs: number, isDone: () => boolean = () => false): Promise<void> {
    // Enter a microtask first. Outside one, a `process.nextTick` callback would run before the pending microtasks.
    await Promise.resolve();
    await drainMicrotasks();
    while (!isDone()) {
      const event = this.#heap[0];
      if (event === undefined || event.atMs > endMs) {
        this.#nowMs = Math.max(this.#nowMs, endMs);
        return;
      }
      this.#pop();
      const { run, owner } = event;
      if (run === undefined || owner.state === 'dead') continue;
      this.#nowMs = event.atMs;
      if (owner.state === 'paused') {
        owner.hold(() => event.run?.());
        continue;
      }
      this.#events += 1;
      event.run = undefined;
      run();
      await drainMicrotasks();
      this.#afterEvent(owner);
    }
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = heap[parent];
      if (above === undefined || !isBefore(event, above)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      let below = heap[child];
      if (below === undefined) break;
      const right = heap[child + 1];
      if (right !== undefined && isBefore(right, below)) {
        child += 1;
        below = right;
      }
      if (!isBefore(below, last)) break;
      heap[at] = below;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.sequence < b.sequence);
}

/** Resolves after the microtask queue has drained, which is when Node runs `process.nextTick` callbacks. */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => {
    process.nextTick(resolve);
  });
}
