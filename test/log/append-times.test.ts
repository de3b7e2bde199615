import fc from 'fast-check';
import { expect, it } from 'vitest';
import { AppendTimes } from '../../src/log/append-times.js';
import { asOffset } from '../../src/records/offset.js';

it('never says that a record was appended sooner than it was, and not much later, however many are noted', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(3), { minLength: 1, maxLength: 1_000 }), (grown) => {
      const times = new AppendTimes();
      let endOffset = 0;
      for (const [nowMs, records] of grown.entries()) {
        const before = endOffset;
        endOffset += records;
        times.record(asOffset(endOffset), nowMs);
        for (let offset = before + 1; offset <= endOffset; offset += 1) {
          expect(times.latestMs(asOffset(offset))).toBe(nowMs);
        }
        expect(times.latestMs(asOffset(endOffset + 1))).toBe(Infinity);
      }
      endOffset = 0;
      for (const [appendedMs, records] of grown.entries()) {
        endOffset += records;
        if (records === 0) continue;
        const latestMs = times.latestMs(asOffset(endOffset));
        expect(latestMs).toBeGreaterThanOrEqual(appendedMs);
        expect(latestMs - appendedMs).toBeLessThanOrEqual(grown.length / 8);
      }
    }),
  );
});
