import { describe, expect, it } from 'vitest';

import { decodeRecordBatch } from '../../src/records/batch-decode.js';
import { endOffsetOf, readBatchHeader } from '../../src/records/batch-header.js';
import { firstRecordAtTime } from '../../src/records/batch-time.js';
import { validateRecordBatch } from '../../src/records/batch-validate.js';
import { asOffset } from '../../src/records/offset.js';
import { denseBatches } from '../../src/records/batch-rewrite.js';
import { remaining } from './remaining-batch.js';

describe('a batch that lacks records', () => {
  it('has the others at their offsets and times, and ends where it did', () => {
    const batch = remaining([2, 3, 7]);
    const found = decodeRecordBatch(batch).map(({ offset, value, timestampMs }) => [
      offset,
      value?.length,
      timestampMs,
    ]);
    expect(found).toEqual([
      [102, 2, 1_002],
      [103, 3, 1_003],
      [107, 7, 1_007],
    ]);
    expect(decodeRecordBatch(batch, asOffset(103), 1).map(({ offset }) => offset)).toEqual([103]);
    expect(decodeRecordBatch(batch, asOffset(104)).map(({ offset }) => offset)).toEqual([107]);
    expect(endOffsetOf(readBatchHeader(batch))).toBe(110);
    expect(readBatchHeader(batch)).toMatchObject({ producerId: 7, baseSequence: 40, leaderEpoch: 3 });
    expect(firstRecordAtTime(batch, asOffset(100), 1_004)).toEqual({ offset: 107, timestampMs: 1_007 });
  });

  it('may have none left', () => {
    const batch = remaining([]);
    expect(decodeRecordBatch(batch)).toEqual([]);
    expect(firstRecordAtTime(batch, asOffset(100), 0)).toBeUndefined();
    expect(endOffsetOf(readBatchHeader(batch))).toBe(110);
  });

  it('becomes whole ones, which readers can count', () => {
    const batches = denseBatches(decodeRecordBatch(remaining([2, 3, 7])), 3);
    const limits = { batchBytesMax: 1_000, recordsMax: 10 };
    expect(batches.map((batch) => validateRecordBatch(batch, limits).ok)).toEqual([true, true]);
    expect(batches.map((batch) => decodeRecordBatch(batch).map(({ offset }) => offset))).toEqual([
      [102, 103],
      [107],
    ]);
  });
});
