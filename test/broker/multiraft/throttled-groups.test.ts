/** Thousands of groups are taken in a few at a time, and no faster than they find leaders. */
import { describe, expect, it } from 'vitest';

import { TaskScheduler, TICK_BUDGET_MS } from '../../../src/base/task-scheduler.js';
import { LIMITS } from '../../../src/broker/base/limits.js';
import {
  type ThrottleConfig,
  ThrottledGroups,
  SETTLE_MS_MAX,
} from '../../../src/broker/multiraft/throttled-groups.js';
import { Workload } from '../../../src/broker/base/workload.js';
import { asRaftGroupId, type RaftGroupId } from '../../../src/raft/types.js';
import { ManualTicks } from '../../base/manual-ticks.js';
import { ManualClock } from '../manual-clock.js';

const { burstMax: atOnceMax, intervalMs: lookMs } = LIMITS.groupsThrottle;
const COUNT = 2_000;
const GROUPS = Array.from({ length: COUNT }, (_, i) => asRaftGroupId(i + 1));

function rig(isSettled: (group: RaftGroupId) => boolean) {
  const clock = new ManualClock();
  const workload = new Workload(clock);
  const seen: RaftGroupId[] = [];
  const paced = new ThrottledGroups({
    clock,
    tasks: new TaskScheduler(clock),
    workload,
    isSettled,
    processGroup: (group) => seen.push(group),
  });
  return { clock, workload, seen, paced };
}

describe('PacedGroups', () => {
  it('takes a few at once', () => {
    const { paced, seen, workload } = rig(() => false);
    paced.add(GROUPS.slice(0, 10));
    expect([seen, workload.wasHeavyLately]).toEqual([GROUPS.slice(0, 10), false]);
  });

  it('takes many in their order, as fast as they settle, and never too many in one turn', () => {
    const { paced, seen, clock, workload } = rig(() => true);
    paced.add(GROUPS);
    let before = seen.length;
    expect(before).toBe(atOnceMax);
    expect(paced.has(GROUPS[COUNT - 1]!)).toBe(true);
    while (seen.length < COUNT) {
      clock.advance(lookMs);
      expect(seen.length - before).toBeLessThanOrEqual(atOnceMax);
      expect(workload.isHeavy).toBe(true);
      before = seen.length;
    }
    expect(seen).toEqual(GROUPS);
    expect(paced.has(GROUPS[COUNT - 1]!)).toBe(false);
  });

  it('waits for those that do not settle, but not for ever', () => {
    const { paced, seen, clock } = rig(() => false);
    paced.add(GROUPS);
    clock.advance(SETTLE_MS_MAX - lookMs);
    expect(seen).toHaveLength(atOnceMax);
    clock.advance(2 * lookMs);
    expect(seen.length).toBeGreaterThan(atOnceMax);
  });

  it('spreads a round over several ticks, without exceeding the limit of the round', async () => {
    const clock = new ManualClock();
    const ticks = new ManualTicks(clock);
    const seen: RaftGroupId[] = [];
    const throttle: ThrottleConfig = { burstMax: 0, unsettledMax: 10, intervalMs: 5 };
    const paced = new ThrottledGroups({
      clock,
      tasks: new TaskScheduler(ticks),
      workload: new Workload(clock),
      isSettled: () => true,
      processGroup: (group) => {
        seen.push(group);
        clock.hang(1);
      },
      throttle,
    });
    paced.add(GROUPS.slice(0, 100));
    clock.advance(throttle.intervalMs);
    expect(seen).toHaveLength(TICK_BUDGET_MS);
    await ticks.tick();
    expect(seen).toHaveLength(2 * TICK_BUDGET_MS);
    await ticks.drain();
    expect(seen).toEqual(GROUPS.slice(0, 10));
    clock.advance(throttle.intervalMs);
    await ticks.drain();
    expect(seen).toEqual(GROUPS.slice(0, 20));
  });

  it('processes the first burst immediately, even if the budget of the tick is spent', () => {
    const clock = new ManualClock();
    const tasks = new TaskScheduler(clock);
    const seen: RaftGroupId[] = [];
    const context = { clock, tasks, workload: new Workload(clock), isSettled: () => true };
    tasks.run('client', () => clock.hang(TICK_BUDGET_MS));
    new ThrottledGroups({ ...context, processGroup: (group) => seen.push(group) }).add(GROUPS);
    expect(seen).toHaveLength(atOnceMax);
  });

  it('takes one before its turn where somebody needs it, and once', () => {
    const { paced, seen, clock } = rig(() => true);
    paced.add(GROUPS);
    const needed = GROUPS[COUNT - 1]!;
    for (const _ of [1, 2]) paced.expedite(needed);
    expect([seen.at(-1), paced.has(needed)]).toEqual([needed, false]);
    clock.advance(COUNT * lookMs);
    expect(seen.toSorted((a, b) => a - b)).toEqual(GROUPS);
  });

  it('takes a small change before the many that wait', () => {
    const { paced, seen } = rig(() => false);
    paced.add(GROUPS);
    const late = asRaftGroupId(COUNT + 1);
    paced.add([late]);
    expect(seen.at(-1)).toBe(late);
  });
});
