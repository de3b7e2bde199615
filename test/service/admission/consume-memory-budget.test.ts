/** A thousand consume streams, of which nobody reads any, hold no more than one broker may hold for them. */
import { expect, it } from 'vitest';

import {
  CONSUME_READS_MAX,
  ConsumeMemoryBudget,
  type Holder,
} from '../../../src/service/admission/consume-memory-budget.js';
import { MemoryBudget } from '../../../src/base/memory-pool.js';
import { TaskScheduler } from '../../../src/base/task-scheduler.js';
import { ManualClock } from '../../broker/manual-clock.js';
import { settled } from '../../broker/outcomes.js';
import { BATCH_BYTES_MAX } from '../../../src/base/limits.js';

const FIT = 128;

function setUp() {
  const clock = new ManualClock();
  const memory = new MemoryBudget(FIT * BATCH_BYTES_MAX);
  const budget = new ConsumeMemoryBudget(memory, new TaskScheduler(clock));
  const drain = async (): Promise<void> => {
    do await settled();
    while (clock.runDeferred() > 0);
  };
  return { memory, budget, drain };
}

it('admits waiting streams in arrival order until the budget is exhausted', async () => {
  const { memory, budget, drain } = setUp();
  const admitted: Holder[] = [];
  const holders = Array.from({ length: 1_000 }, () => {
    const holder: Holder = {
      wake() {
        expect(budget.tryAcquire(holder)).toBe(true);
        admitted.push(holder);
        budget.completeRead(holder, BATCH_BYTES_MAX);
      },
    };
    return holder;
  });
  const first = holders.filter((holder) => budget.tryAcquire(holder));
  expect(first.length).toBe(CONSUME_READS_MAX);
  for (const holder of first) holder.wake();
  await drain();
  expect([admitted.length, memory.freeBytes]).toEqual([FIT, 0]);
  budget.release(holders[0]!);
  await drain();
  expect(admitted.map((holder) => holders.indexOf(holder))).toEqual([...Array(FIT + 1).keys()]);
  for (const holder of holders) budget.release(holder);
  expect(memory.usedBytes).toBe(0);
});

it('does not make a stream wait while memory is free', () => {
  const { budget } = setUp();
  const holder = { wake: () => expect.unreachable() };
  for (let batch = 0; batch < 2 * FIT; batch++) {
    expect(budget.tryAcquire(holder)).toBe(true);
    budget.completeRead(holder, BATCH_BYTES_MAX);
  }
});

it('leaves memory for a new stream after 50 groups have stopped reading 100 partitions', () => {
  const { budget } = setUp();
  const newHolder = (): Holder => ({ wake: () => undefined });
  for (let stream = 0; stream < 5_000; stream++) {
    const holder = newHolder();
    expect(budget.tryAcquire(holder)).toBe(true);
    budget.completeRead(holder, Math.min(BATCH_BYTES_MAX, budget.bytesPerReadMax));
  }
  expect(budget.tryAcquire(newHolder())).toBe(true);
});
