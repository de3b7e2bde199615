/** A thousand consume streams, of which nobody reads any, hold no more than one broker may hold for them. */
import { expect, it } from 'vitest';

import {
  CONSUME_READS_MAX,
  ConsumeMemoryBudget,
  type Holder,
} from '../../../src/service/admission/consume-memory-budget.js';
import { LIMITS } from '../../../src/broker/base/limits.js';
import { ManualClock } from '../../broker/manual-clock.js';
import { BATCH_BYTES_MAX } from '../../../src/base/limits.js';

const FIT = LIMITS.consumeBytesMax / BATCH_BYTES_MAX;

it('lets in as many as there is room for, a few in each turn, and the next when one has read', () => {
  const clock = new ManualClock();
  const room = new ConsumeMemoryBudget(clock);
  const inside: Holder[] = [];
  let inTurn = 0;
  const begin = (): Holder => {
    const holder: Holder = {
      wake() {
        if (!room.tryAcquire(holder)) return;
        inTurn += 1;
        inside.push(holder);
        room.completeRead(holder, BATCH_BYTES_MAX);
      },
    };
    return holder;
  };
  const holders = Array.from({ length: 1_000 }, begin);
  const [first] = holders;
  expect(room.tryAcquire(first!)).toBe(true);
  for (const holder of holders.slice(1)) holder.wake();
  room.completeRead(first!, BATCH_BYTES_MAX);
  for (let turn = 0; turn < 1_000; turn++) {
    inTurn = 0;
    clock.runDeferred();
    expect(inTurn).toBeLessThanOrEqual(CONSUME_READS_MAX);
  }
  expect(inside.length + 1).toBe(FIT);
  room.release(first!);
  clock.runDeferred();
  expect(inside.length).toBe(FIT);
});

it('asks nobody to wait while there is room', () => {
  const room = new ConsumeMemoryBudget(new ManualClock());
  const holder = { wake: () => expect.unreachable() };
  for (let batch = 0; batch < 2 * FIT; batch++) {
    expect(room.tryAcquire(holder)).toBe(true);
    room.completeRead(holder, BATCH_BYTES_MAX);
  }
});
