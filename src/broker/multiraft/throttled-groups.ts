/**
 * Throttles work on many Raft groups, for example at startup or when a topic with thousands of partitions is
 * created. More groups are processed as earlier groups elect a leader or time out. Without throttling, thousands of
 * simultaneous elections would stall all brokers. Most elections would then time out and restart, and other
 * requests would be delayed.
 */

import type { TaskScheduler } from '../../base/task-scheduler.js';
import type { RaftGroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { Workload } from '../base/workload.js';

/** Maximum time that a leaderless Raft group counts toward the `unsettledMax` limit. */
export const SETTLE_MS_MAX = 400;

export interface ThrottleConfig {
  /** Maximum number of newly added Raft groups to process immediately, without throttling. */
  readonly burstMax: number;
  /**
   * Maximum number of processed Raft groups that may be waiting for a leader election. Processing pauses at this
   * limit.
   */
  readonly unsettledMax: number;
  /** Interval between processing rounds. */
  readonly intervalMs: number;
  /**
   * Whether this throttle is for background work. The rate of background work is low, so the ready loop does not
   * switch to larger batches.
   */
  readonly isBackground?: boolean;
}

export interface ThrottledGroupsContext {
  readonly clock: Clock;
  readonly tasks: TaskScheduler;
  /** Throttle settings. Defaults to `LIMITS.groupsThrottle`, the highest rate that brokers can sustain. */
  readonly throttle?: ThrottleConfig;
  /** Processes one Raft group. */
  processGroup(group: RaftGroupId): void;
  /** Returns false while a processed Raft group is still waiting for a leader. */
  isSettled(group: RaftGroupId): boolean;
  readonly workload: Workload;
}

export class ThrottledGroups {
  readonly #context: ThrottledGroupsContext;
  readonly #throttle: ThrottleConfig;
  readonly #waiting = new Set<RaftGroupId>();
  /**
   * Processed Raft groups that are waiting for a leader, mapped to a deadline. After its deadline, a group no
   * longer counts toward `unsettledMax`.
   */
  readonly #unsettled = new Map<RaftGroupId, number>();
  /** Whether a round is scheduled or in progress. */
  #isScheduled = false;

  constructor(context: ThrottledGroupsContext) {
    this.#context = context;
    this.#throttle = context.throttle ?? LIMITS.groupsThrottle;
  }

  /** Returns whether the Raft group is still queued. */
  has(group: RaftGroupId): boolean {
    return this.#waiting.has(group);
  }

  /**
   * Queues Raft groups. The first `burstMax` groups are processed immediately, ahead of groups that are already
   * queued.
   */
  add(groups: readonly RaftGroupId[]): void {
    const { burstMax } = this.#throttle;
    for (const group of groups.slice(burstMax)) this.#waiting.add(group);
    for (const group of groups.slice(0, burstMax)) this.#process(group);
    this.#schedule();
  }

  /** Processes a queued Raft group immediately, bypassing the throttle. Called when a request needs the group. */
  expedite(group: RaftGroupId): void {
    if (this.#waiting.has(group)) this.#process(group);
  }

  #process(group: RaftGroupId): void {
    this.#waiting.delete(group);
    this.#context.processGroup(group);
    if (this.#waiting.size > 0) this.#unsettled.set(group, this.#context.clock.monotonicMs() + SETTLE_MS_MAX);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    const { clock, tasks } = this.#context;
    clock.schedule(this.#throttle.intervalMs, () => {
      const nowMs = clock.monotonicMs();
      for (const [group, untilMs] of this.#unsettled) {
        if (untilMs <= nowMs || this.#context.isSettled(group)) this.#unsettled.delete(group);
      }
      tasks.run('leadership', () => this.#continueRound(), this);
    });
  }

  /** Processes groups until `unsettledMax` is reached. A round that exceeds the tick's budget continues in the next. */
  #continueRound(): void {
    const { tasks, workload } = this.#context;
    if (this.#throttle.isBackground === true) workload.markBusy();
    else workload.markHeavy();
    for (const group of this.#waiting) {
      if (this.#isAtLimit) break;
      this.#process(group);
      if (tasks.shouldYield) break;
    }
    if (this.#waiting.size > 0 && !this.#isAtLimit) {
      tasks.enqueue('leadership', () => this.#continueRound(), this);
      return;
    }
    if (this.#waiting.size === 0) this.#unsettled.clear();
    this.#isScheduled = false;
    this.#schedule();
  }

  get #isAtLimit(): boolean {
    return this.#unsettled.size >= this.#throttle.unsettledMax;
  }
}
