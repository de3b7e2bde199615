import { describe, expect, it } from 'vitest';
import { PRIORITIES, TaskScheduler, TICK_BUDGET_MS, TICK_TASKS_MAX } from '../../src/base/task-scheduler.js';
import { STEP_ITEMS_MAX, STEP_MS, TaskSteps } from '../../src/base/task-steps.js';
import { ManualClock } from '../broker/manual-clock.js';
import { ManualTicks } from './manual-ticks.js';

function setUp() {
  const clock = new ManualClock();
  const ticks = new ManualTicks(clock);
  const ran: string[] = [];
  const task =
    (name: string, durationMs = 0) =>
    (): void => {
      ran.push(name);
      clock.hang(durationMs);
    };
  return { clock, ticks, tasks: new TaskScheduler(ticks), ran, task };
}

describe('TaskScheduler', () => {
  it('runs tasks immediately until the budget is spent, and queues the rest for the next tick', async () => {
    const { tasks, ticks, ran, task } = setUp();
    tasks.run('client', task('a', TICK_BUDGET_MS - 1));
    expect(tasks.shouldYield).toBe(false);
    tasks.run('client', task('b', 1));
    tasks.run('client', task('c'));
    expect([ran, tasks.shouldYield, tasks.queued('client')]).toEqual([['a', 'b'], true, 1]);
    await ticks.tick();
    expect([ran, tasks.shouldYield, tasks.queued('client')]).toEqual([['a', 'b', 'c'], false, 0]);
  });

  it('lets a task overtake only queued tasks of a lower priority', async () => {
    const { tasks, ticks, ran, task } = setUp();
    tasks.enqueue('client', task('queued'));
    for (const priority of PRIORITIES.toReversed()) tasks.run(priority, task(priority));
    expect(ran).toEqual(['leadership']);
    await ticks.tick();
    expect(ran).toEqual(['leadership', 'queued', 'client', 'catchUp', 'maintenance']);
  });

  it('runs one task of each priority in every tick, even if the budget is spent', async () => {
    const { tasks, ticks, ran, task } = setUp();
    for (const priority of [...PRIORITIES, ...PRIORITIES]) {
      tasks.enqueue(priority, task(priority, TICK_BUDGET_MS));
    }
    await ticks.tick();
    expect(ran).toEqual(PRIORITIES);
    await ticks.tick();
    expect(ran).toEqual([...PRIORITIES, ...PRIORITIES]);
  });

  it('alternates between flows, and preserves the order within a flow', async () => {
    const { tasks, ticks, ran, task } = setUp();
    for (const name of ['a1', 'a2', 'a3', 'a4', 'b1', 'b2', 'c1'])
      tasks.enqueue('client', task(name), name[0]);
    await ticks.tick();
    expect(ran).toEqual(['a1', 'b1', 'c1', 'a2', 'b2', 'a3', 'a4']);
  });

  it('limits the number of tasks per tick if tasks take no time', async () => {
    const { tasks, ticks, ran, task } = setUp();
    for (let i = 0; i <= TICK_TASKS_MAX; i++) tasks.enqueue('client', task(String(i)));
    await ticks.tick();
    expect(ran).toHaveLength(TICK_TASKS_MAX);
    await ticks.tick();
    expect(ran).toHaveLength(TICK_TASKS_MAX + 1);
  });

  it('counts the work after an awaited turn against the budget', async () => {
    const { tasks, ticks, ran, task } = setUp();
    expect(tasks.turn('client')).toBeUndefined();
    task('first', TICK_BUDGET_MS)();
    const work = async (name: string): Promise<void> => {
      await tasks.turn('client');
      await Promise.resolve();
      task(name, TICK_BUDGET_MS)();
    };
    const done = Promise.all([work('a'), work('b')]);
    await ticks.tick();
    expect(ran).toEqual(['first', 'a']);
    await ticks.tick();
    await done;
    expect(ran).toEqual(['first', 'a', 'b']);
  });

  it('schedules nothing while it is idle, and starts a new budget afterwards', async () => {
    const { tasks, ticks, clock, ran, task } = setUp();
    tasks.run('client', task('a', TICK_BUDGET_MS));
    await ticks.tick();
    expect(ticks.isIdle).toBe(true);
    clock.hang(1_000);
    tasks.run('maintenance', task('b'));
    expect([ran, tasks.shouldYield]).toEqual([['a', 'b'], false]);
  });
});

describe('TaskSteps', () => {
  async function loop(steps: TaskSteps, items: number, process: () => void): Promise<void> {
    for (let i = 0; i < items; i++) {
      if (steps.isDue()) await steps.next();
      process();
    }
  }

  it('uses the whole budget of a tick if no other task is queued', async () => {
    const { tasks, ticks, clock, ran, task } = setUp();
    tasks.run('client', () => clock.hang(TICK_BUDGET_MS));
    void loop(new TaskSteps({ tasks, clock }), 100, task('item', STEP_MS / 4));
    await ticks.tick();
    expect(ran).toHaveLength((4 * TICK_BUDGET_MS) / STEP_MS);
  });

  it('runs one full step per tick while clients use the budget', async () => {
    const { tasks, ticks, clock, ran, task } = setUp();
    for (let i = 0; i < 10; i++) tasks.enqueue('client', () => clock.hang(TICK_BUDGET_MS));
    void loop(new TaskSteps({ tasks, clock }), 100, task('item', STEP_MS / 4));
    for (const expected of [4, 8, 12]) {
      await ticks.tick();
      expect(ran).toHaveLength(expected);
    }
  });

  it('limits the number of items per step if items take no time', async () => {
    const { tasks, clock } = setUp();
    const steps = new TaskSteps({ tasks, clock });
    await steps.next();
    let items = 1;
    while (!steps.isDue()) items += 1;
    expect(items).toBe(STEP_ITEMS_MAX);
  });

  it('never yields without a scheduler', () => {
    expect(new TaskSteps(undefined).isDue()).toBe(false);
  });
});
