/**
 * Throttles work on many Raft groups, for example at startup or when a topic with thousands of partitions is
 * created. The next groups are processed when the previous ones have elected leaders or timed out. Thousands of
 * simultaneous elections would stall all brokers for so long that most elections would be repeated and other
 * requests would be delayed.
 */

import type { GroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { Workload } from '../base/workload.js';

/** Maximum time for which a Raft group without a leader counts toward `unsettledMax`. */
export const SETTLE_MS_MAX = 400;

export interface Pace {
  /** Number of Raft groups that are processed immediately when they are added. */
  readonly atOnceMax: number;
  /**
   * Maximum number of processed Raft groups that are still waiting for a leader. At this limit, processing pauses.
   */
  readonly unsettledMax: number;
  /** Interval between processing rounds. */
  readonly lookMs: number;
  /** Maximum time to spend processing Raft groups in one round. */
  readonly takeMs: number;
  /**
   * Whether the rate is low enough to leave time for other work, so that the ready loop need not switch to larger
   * batches.
   */
  readonly isGentle?: boolean;
}

export interface PacedGroupsContext {
  readonly clock: Clock;
  /** Throttle settings. Defaults to `LIMITS.groupsThrottle`, the highest rate that brokers can sustain. */
  readonly pace?: Pace;
  /** Processes one Raft group. */
  look(group: GroupId): void;
  /** Returns false while a processed Raft group is still waiting for a leader. */
  isSettled(group: GroupId): boolean;
  readonly workload: Workload;
}

export class PacedGroups {
  readonly #context: PacedGroupsContext;
  readonly #pace: Pace;
  readonly #waiting = new Set<GroupId>();
  /**
   * Processed Raft groups that are waiting for a leader, with the time at which each stops counting toward the
   * limit.
   */
  readonly #unsettled = new Map<GroupId, number>();
  #isPlanned = false;

  constructor(context: PacedGroupsContext) {
    this.#context = context;
    this.#pace = context.pace ?? LIMITS.groupsPace;
  }

  /** Returns whether the Raft group is still queued. */
  has(group: GroupId): boolean {
    return this.#waiting.has(group);
  }

  /**
   * Queues Raft groups. The first `burstMax` are processed immediately, ahead of groups that are already queued.
   */
  add(groups: readonly GroupId[]): void {
    const { atOnceMax } = this.#pace;
    for (const group of groups.slice(atOnceMax)) this.#waiting.add(group);
    for (const group of groups.slice(0, atOnceMax)) this.#take(group);
    this.#plan();
  }

  /** Processes a Raft group immediately if it is queued, because a request needs it. */
  hurry(group: GroupId): void {
    if (this.#waiting.has(group)) this.#take(group);
  }

  #take(group: GroupId): void {
    this.#waiting.delete(group);
    this.#context.look(group);
    if (this.#waiting.size > 0) this.#unsettled.set(group, this.#context.clock.monotonicMs() + SETTLE_MS_MAX);
  }

  #plan(): void {
    if (this.#isPlanned || this.#waiting.size === 0) return;
    this.#isPlanned = true;
    this.#context.clock.schedule(this.#pace.lookMs, () => {
      this.#isPlanned = false;
      this.#turn();
      this.#plan();
    });
  }

  #turn(): void {
    if (this.#pace.isGentle === true) this.#context.workload.busy();
    else this.#context.workload.heavy();
    const nowMs = this.#context.clock.monotonicMs();
    for (const [group, untilMs] of this.#unsettled) {
      if (untilMs <= nowMs || this.#context.isSettled(group)) this.#unsettled.delete(group);
    }
    for (const group of this.#waiting) {
      if (this.#unsettled.size >= this.#pace.unsettledMax) break;
      if (this.#context.clock.monotonicMs() - nowMs > this.#pace.takeMs) break;
      this.#take(group);
    }
    if (this.#waiting.size === 0) this.#unsettled.clear();
  }
}
