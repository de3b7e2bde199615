/** What a batch says of itself is made true, or refused, before it is appended: retention and readers go by it. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import { BATCH_ATTRIBUTE, BATCH_HEADER_BYTES, readBatchHeader } from '../../src/records/batch-header.js';
import { claim, GZIP, gzipBatch, recordsAt } from '../records/compressed-batch.js';
import { MiniCluster } from './mini-cluster.js';
import { rejection } from './outcomes.js';
import { ask } from '../service/tester.js';

const TIMEOUT_MS = 2_000;
const { LOG_APPEND_TIME } = BATCH_ATTRIBUTE;

let cluster: MiniCluster;

beforeEach(async () => {
  cluster = await MiniCluster.start(['n1']);
  await cluster.createTopic('n1', { topic: 't', replicationFactor: 1 });
  await cluster.elected('t');
});

afterEach(() => {
  cluster.close();
});

function append(batch: Uint8Array) {
  const request = { topic: 't', partition: 0, acks: 'all', batch } as const;
  return ask(cluster.at('n1').broker, TIMEOUT_MS).produce(request);
}

async function storedTimes(): Promise<number[]> {
  const { batches } = await cluster.fetch('n1', 't');
  return batches.map((batch) => readBatchHeader(batch).maxTimestampMs);
}

async function firstAt(timestampMs: number) {
  const request = { topic: 't', partition: 0, at: { timestampMs } };
  const { offset, timestampMs: foundMs } = await cluster.answer(
    ask(cluster.at('n1').broker, TIMEOUT_MS).listOffset(request),
  );
  return [offset, foundMs];
}

describe('the greatest timestamp of a batch', () => {
  it.each([0, 8, 900])(
    'is that of its records, compressed or not, where its header says %i',
    async (said) => {
      await cluster.answer(append(claim(encodeRecordBatch(recordsAt([5, 9, 7])), said)));
      await cluster.answer(append(claim(gzipBatch(recordsAt([5, 9, 7])), said)));
      expect(await storedTimes()).toEqual([9, 9]);
    },
  );

  it('is the time at which it is appended where it claims to have that', async () => {
    const nowMs = Math.floor(cluster.clock.wallMs());
    await cluster.answer(append(claim(encodeRecordBatch(recordsAt([5])), 0, LOG_APPEND_TIME)));
    await cluster.answer(append(claim(gzipBatch(recordsAt([5])), 0, LOG_APPEND_TIME | GZIP)));
    for (const timeMs of await storedTimes()) expect(timeMs).toBeGreaterThanOrEqual(nowMs);
  });
});

describe('a compressed batch', () => {
  const first = encodeRecordBatch(recordsAt([5])).subarray(BATCH_HEADER_BYTES);

  it.each([
    ['fewer records than it counts', gzipBatch(recordsAt([5, 5, 5]), first)],
    ['more', gzipBatch(recordsAt([5]), Buffer.concat([first, first]))],
    ['something else than records', gzipBatch(recordsAt([5]), new Uint8Array(100))],
  ])('is refused that has %s, and the next one gets its offset', async (_name, batch) => {
    expect(await cluster.answer(rejection(append(batch)))).toMatchObject({
      reason: 'CORRUPT_RECORD_BATCH',
      outcome: 'NOT_APPLIED',
    });
    expect(await cluster.answer(append(gzipBatch(recordsAt([5]))))).toMatchObject({ baseOffset: 0 });
  });

  it('is searched for a time record by record', async () => {
    await cluster.answer(append(gzipBatch(recordsAt([10, 20, 30]))));
    await cluster.answer(append(gzipBatch(recordsAt([25, 40]))));
    expect(await firstAt(1)).toEqual([0, 10]);
    expect(await firstAt(11)).toEqual([1, 20]);
    expect(await firstAt(30)).toEqual([2, 30]);
    expect(await firstAt(31)).toEqual([4, 40]);
    expect(await firstAt(41)).toEqual([5, undefined]);
  });
});
