/**
 * Shares the event loop between all of a broker's deferrable work. Each event loop iteration (a tick) has one time
 * budget. Work that does not fit is queued for later ticks, so that heartbeats, votes and live replication, which never
 * pass through this scheduler, wait for at most one budget and one task per priority.
 */

/** Time per tick after which no further task starts, except for each priority's first. */
export const TICK_BUDGET_MS = 3;
/** Maximum number of tasks per tick. It also limits a tick under a simulated clock, on which tasks take no time. */
export const TICK_TASKS_MAX = 256;

/** Highest priority first. `leadership` is bulk work on Raft groups, such as delivering a link failure to each. */
export const PRIORITIES = ['leadership', 'client', 'catchUp', 'maintenance'] as const;
export type Priority = (typeof PRIORITIES)[number];

export interface TaskClock {
  monotonicMs(): number;
  /** Runs the callback in the next tick, after pending I/O events. */
  defer(callback: () => void): void;
  /** Runs the callback before any further I/O event. */
  soon(callback: () => void): void;
}

/** A task must not throw. */
type Task = () => void;

/** Runs the flows in round-robin order, and the tasks of one flow in arrival order. */
class FairQueue {
  readonly #flows = new Map<unknown, { tasks: Task[]; next: number }>();
  size = 0;

  push(flow: unknown, task: Task): void {
    const queued = this.#flows.get(flow);
    if (queued === undefined) this.#flows.set(flow, { tasks: [task], next: 0 });
    else queued.tasks.push(task);
    this.size += 1;
  }

  shift(): Task | undefined {
    for (const [flow, queued] of this.#flows) {
      const task = queued.tasks[queued.next++];
      this.#flows.delete(flow);
      if (2 * queued.next >= queued.tasks.length) {
        queued.tasks = queued.tasks.slice(queued.next);
        queued.next = 0;
      }
      if (queued.tasks.length > 0) this.#flows.set(flow, queued);
      this.size -= 1;
      return task;
    }
    return undefined;
  }
}

/** The queues have no limit of their own: every caller bounds the number of tasks that it has pending. */
export class TaskScheduler {
  readonly #clock: TaskClock;
  readonly #queues: Readonly<Record<Priority, FairQueue>> = {
    leadership: new FairQueue(),
    client: new FairQueue(),
    catchUp: new FairQueue(),
    maintenance: new FairQueue(),
  };
  /** Priorities that have not run a queued task in this tick. Each is guaranteed one, so that none starves. */
  #unserved = new Set<Priority>();
  /** Time at which this tick's first task started. Undefined if none has. */
  #tickStartMs: number | undefined;
  #tickTasks = 0;
  #isNextTickScheduled = false;

  constructor(clock: TaskClock) {
    this.#clock = clock;
  }

  /** Whether this tick's budget is spent. A task that loops checks this after each step, and queues the rest. */
  get shouldYield(): boolean {
    if (this.#tickStartMs === undefined) return false;
    return (
      this.#tickTasks >= TICK_TASKS_MAX || this.#clock.monotonicMs() - this.#tickStartMs >= TICK_BUDGET_MS
    );
  }

  /** Returns the number of queued tasks. */
  queued(priority: Priority): number {
    return this.#queues[priority].size;
  }

  /**
   * Runs the task now if the tick has budget left and no task of the same or a higher priority is waiting. Otherwise
   * queues it.
   *
   * @param flow Identifies the source of the work, such as a connection. Flows of one priority take turns.
   */
  run(priority: Priority, task: Task, flow?: unknown): void {
    if (this.#tryStart(priority)) task();
    else this.enqueue(priority, task, flow);
  }

  /** Queues the task. It never runs before this call returns. */
  enqueue(priority: Priority, task: Task, flow?: unknown): void {
    this.#queues[priority].push(flow, task);
    this.#scheduleNextTick();
  }

  /**
   * The form of `run` for asynchronous functions. Returns undefined if the caller may continue now, or else a promise
   * that resolves on its turn. The caller's work up to its next I/O counts against that tick's budget.
   */
  turn(priority: Priority, flow?: unknown): Promise<void> | undefined {
    if (this.#tryStart(priority)) return undefined;
    return new Promise((resolve) => this.enqueue(priority, resolve, flow));
  }

  #tryStart(priority: Priority): boolean {
    if (this.shouldYield) return false;
    for (const each of PRIORITIES) {
      if (this.#queues[each].size > 0) return false;
      if (each === priority) break;
    }
    this.#countTask();
    return true;
  }

  #countTask(): void {
    this.#tickStartMs ??= this.#clock.monotonicMs();
    this.#tickTasks += 1;
    this.#scheduleNextTick();
  }

  #scheduleNextTick(): void {
    if (this.#isNextTickScheduled) return;
    this.#isNextTickScheduled = true;
    this.#clock.defer(() => {
      this.#isNextTickScheduled = false;
      this.#tickStartMs = undefined;
      this.#tickTasks = 0;
      if (PRIORITIES.every((priority) => this.#queues[priority].size === 0)) return;
      this.#unserved = new Set(PRIORITIES);
      this.#runNext();
    });
  }

  #runNext(): void {
    const isSpent = this.shouldYield;
    const priority = PRIORITIES.find(
      (each) => this.#queues[each].size > 0 && (!isSpent || this.#unserved.has(each)),
    );
    if (priority === undefined) return;
    this.#unserved.delete(priority);
    this.#countTask();
    this.#queues[priority].shift()?.();
    // Continues after the promise callbacks that the task triggered, so that their time is counted too.
    void Promise.resolve().then(() => this.#clock.soon(() => this.#runNext()));
  }
}
