/**
 * Takes many groups in a few at a time, as a topic of thousands of partitions or a start brings them: the next ones when
 * those before have leaders, or had time enough. Thousands of elections at once would hold all brokers up for so long that
 * most had to be held again, and everybody else would wait too.
 */

import type { GroupId } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import { LIMITS } from '../base/limits.js';
import type { Workload } from '../base/workload.js';

/** A group without a leader counts as unsettled for this long. */
export const SETTLE_MS_MAX = 400;

export interface Pace {
  /** Groups that are taken in at once, as they are added. */
  readonly atOnceMax: number;
  /** Groups that may be unsettled before more are taken in. */
  readonly unsettledMax: number;
  /** Pause between two looks at whether there is room for more. */
  readonly lookMs: number;
  /** Time in which more are taken in at one look. */
  readonly takeMs: number;
  /** True where the pace leaves time for other work, which then need not wait for fuller passes of the ready loop. */
  readonly isGentle?: boolean;
}

export interface PacedGroupsContext {
  readonly clock: Clock;
  /** Left out: as fast as the brokers bear it. */
  readonly pace?: Pace;
  /** Takes a group in. */
  look(group: GroupId): void;
  /** False while a group that was taken in waits for its leader. */
  isSettled(group: GroupId): boolean;
  readonly workload: Workload;
}

export class PacedGroups {
  readonly #context: PacedGroupsContext;
  readonly #pace: Pace;
  readonly #waiting = new Set<GroupId>();
  /** Taken in and not settled, with the time until when that matters. */
  readonly #unsettled = new Map<GroupId, number>();
  #isPlanned = false;

  constructor(context: PacedGroupsContext) {
    this.#context = context;
    this.#pace = context.pace ?? LIMITS.groupsPace;
  }

  /** True for a group that is still to be taken in. */
  has(group: GroupId): boolean {
    return this.#waiting.has(group);
  }

  /** A few are taken in at once, before those that wait already. */
  add(groups: readonly GroupId[]): void {
    const { atOnceMax } = this.#pace;
    for (const group of groups.slice(atOnceMax)) this.#waiting.add(group);
    for (const group of groups.slice(0, atOnceMax)) this.#take(group);
    this.#plan();
  }

  /** Takes one in now that waits, if it does: somebody needs it. */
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
