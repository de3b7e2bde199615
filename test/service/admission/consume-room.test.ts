/** A thousand consume streams, of which nobody reads any, hold no more than one broker may hold for them. */
import { expect, it } from 'vitest';

import { CONSUME_READS_MAX, ConsumeRoom, type Holder } from '../../../src/service/admission/consume-room.js';
import { LIMITS } from '../../../src/broker/base/limits.js';
import { ManualClock } from '../../broker/manual-clock.js';
import { BATCH_BYTES_MAX } from '../../../src/base/limits.js';

const FIT = LIMITS.consumeBytesMax / BATCH_BYTES_MAX;

it('lets in as many as there is room for, a few in each turn, and the next when one has read', () => {
  const clock = new ManualClock();
  const room = new ConsumeRoom(clock);
  const inside: Holder[] = [];
  let inTurn = 0;
  const begin = (): Holder => {
    const holder: Holder = {
      wake() {
        if (!room.enter(holder)) return;
        inTurn += 1;
        inside.push(holder);
        room.holds(holder, BATCH_BYTES_MAX);
      },
    };
    return holder;
  };
  const holders = Array.from({ length: 1_000 }, begin);
  const [first] = holders;
  expect(room.enter(first!)).toBe(true);
  for (const holder of holders.slice(1)) holder.wake();
  room.holds(first!, BATCH_BYTES_MAX);
  for (let turn = 0; turn < 1_000; turn++) {
    inTurn = 0;
    clock.runDeferred();
    expect(inTurn).toBeLessThanOrEqual(CONSUME_READS_MAX);
  }
  expect(inside.length + 1).toBe(FIT);
  room.leave(first!);
  clock.runDeferred();
  expect(inside.length).toBe(FIT);
});

it('asks nobody to wait while there is room', () => {
  const room = new ConsumeRoom(new ManualClock());
  const holder = { wake: () => expect.unreachable() };
  for (let batch = 0; batch < 2 * FIT; batch++) {
    expect(room.enter(holder)).toBe(true);
    room.holds(holder, BATCH_BYTES_MAX);
  }
});
