import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BatchIndex } from '../../src/log/batch-index.js';
import { asLogIndex } from '../../src/raft/types.js';
import { asOffset } from '../../src/records/offset.js';

/** What may happen to an index, in any order. */
const step = fc.oneof(
  fc.record({ kind: fc.constant('push' as const), timeMs: fc.integer({ min: -1, max: 20 }) }),
  fc.record({ kind: fc.constant('truncate' as const), count: fc.nat(3) }),
  fc.record({ kind: fc.constant('forget' as const), count: fc.nat(3) }),
);

describe('BatchIndex', () => {
  it('finds the first batch of a time as a walk over all of them does, whatever was cut off', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), fc.nat(21), fc.nat(8), (steps, timeMs, from) => {
        const index = new BatchIndex(asOffset(0));
        let times: number[] = [];
        let next = 1;
        for (const each of steps) {
          if (each.kind === 'push') {
            index.push(index.endOffset, {
              index: asLogIndex(next),
              endOffset: asOffset(index.endOffset + 2),
              maxTimestampMs: each.timeMs,
              bytes: 100,
            });
            times.push(each.timeMs);
            next += 1;
          } else {
            const count = Math.min(each.count, times.length);
            if (each.kind === 'forget') {
              index.removeFirst(count);
              times = times.slice(count);
            } else {
              next -= count;
              index.truncateFrom(asLogIndex(next));
              times = times.slice(0, times.length - count);
            }
          }
        }
        const start = Math.min(from, times.length);
        const walked = times.findIndex((time, nth) => nth >= start && time >= timeMs);
        expect(index.firstAtTime(start, timeMs)).toBe(walked < 0 ? times.length : walked);
      }),
    );
  });

  it('counts the bytes that cleaning has left, and finds offsets that are gone in the next batch', () => {
    const index = new BatchIndex(asOffset(0));
    for (let nth = 1; nth <= 6; nth++) {
      const span = { index: asLogIndex(nth), endOffset: asOffset(nth * 10), maxTimestampMs: nth, bytes: 100 };
      index.push(index.endOffset, span);
    }
    index.cleaned(1, 4, { maxTimestampMs: 3, bytes: 50 });
    expect([0, 1, 2, 3, 4].map((nth) => index.bytesFrom(nth))).toEqual([350, 250, 200, 100, 0]);
    expect([5, 15, 39, 40].map((offset) => index.indexOf(index.countUpTo(asOffset(offset))))).toEqual([
      1, 2, 2, 5,
    ]);
    expect([1, 2, 3, 4, 5].map((timeMs) => index.firstAtTime(0, timeMs))).toEqual([0, 1, 1, 2, 2]);
    index.push(asOffset(100), {
      index: asLogIndex(9),
      endOffset: asOffset(101),
      maxTimestampMs: 9,
      bytes: 1,
    });
    expect(index.indexOf(index.countUpTo(asOffset(70)))).toBe(9);
  });
});
