/** Compressed batches are looked into in the order in which they came, one of a partition at a time. */
import { describe, expect, it } from 'vitest';
import { RecordChecks } from '../../../src/service/admission/record-checks.js';
import type { RaftGroupId } from '../../../src/raft/types.js';
import { encodeRecordBatch } from '../../../src/records/batch-encode.js';
import { type AcceptedBatch, validateRecordBatch } from '../../../src/records/batch-validate.js';
import { gzipBatch, recordsAt } from '../../records/compressed-batch.js';
import { ManualClock } from '../../broker/manual-clock.js';
import { rejection, settled } from '../../broker/outcomes.js';

const ORDERS = 1 as RaftGroupId;
const BILLS = 2 as RaftGroupId;
const DEADLINE_MS = 1_000;

function accepted(batch: Uint8Array): AcceptedBatch {
  const verdict = validateRecordBatch(batch, { batchBytesMax: 10_000, recordsMax: 100 });
  if (!verdict.ok) throw new Error(verdict.message);
  return verdict;
}

function bench() {
  const clock = new ManualClock();
  /** Ends the decompressions under way, in the order in which they began. */
  const under: (() => void)[] = [];
  const checks = new RecordChecks(
    clock,
    () =>
      new Promise((resolve) => {
        under.push(() => resolve(undefined));
      }),
  );
  const done: number[] = [];
  const check = (group: RaftGroupId, batch: Uint8Array): Promise<void> | undefined =>
    checks
      .check(group, batch, accepted(batch), clock.monotonicMs() + DEADLINE_MS)
      ?.then((timeMs) => void done.push(timeMs));
  return { clock, under, done, check };
}

const gzip = (timeMs: number) => gzipBatch(recordsAt([timeMs]));
const plain = (timeMs: number) => encodeRecordBatch(recordsAt([timeMs]));

describe('a look into batches', () => {
  it('makes none wait that is not compressed, unless it would overtake one that is', async () => {
    const { under, done, check } = bench();
    expect(check(ORDERS, plain(1))).toBeUndefined();
    void check(ORDERS, gzip(2));
    void check(ORDERS, plain(3));
    expect(check(BILLS, plain(4))).toBeUndefined();
    await settled();
    expect(done).toEqual([]);
    under[0]?.();
    await settled();
    expect(done).toEqual([2, 3]);
    expect(check(ORDERS, plain(5))).toBeUndefined();
  });

  it('is one at a time for each partition', async () => {
    const { under, done, check } = bench();
    for (const timeMs of [1, 2, 3]) void check(ORDERS, gzip(timeMs));
    void check(BILLS, gzip(4));
    await settled();
    expect(under).toHaveLength(2);
    under[1]?.();
    under[0]?.();
    await settled();
    expect(under).toHaveLength(3);
    expect(done).toEqual([4, 1]);
  });

  it('does not begin for a batch whose deadline has passed, and those behind it go on', async () => {
    const { clock, under, done, check } = bench();
    void check(ORDERS, gzip(1));
    const late = rejection(Promise.resolve(check(ORDERS, gzip(2))));
    clock.advance(DEADLINE_MS);
    void check(ORDERS, gzip(3));
    under[0]?.();
    expect(await late).toMatchObject({ reason: 'REQUEST_TIMEOUT' });
    await settled();
    under[1]?.();
    await settled();
    expect(done).toEqual([1, 3]);
  });
});
