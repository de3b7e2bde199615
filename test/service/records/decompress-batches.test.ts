import { expect, it } from 'vitest';
import { readBatchHeader } from '../../../src/records/batch-header.js';
import { withRecords } from '../../../src/records/batch-rewrite.js';
import { asOffset } from '../../../src/records/offset.js';
import { batchesPolicy, recordsPolicy } from '../../../src/rpc/convert-records.js';
import {
  decompressFetched,
  type DecompressionPolicy,
} from '../../../src/service/records/decompress-batches.js';
import { CODEC } from '../../../src/wire/codecs.js';
import { gzipBatch, recordsAt } from '../../records/compressed-batch.js';
import { decompress } from '../../server/test-decompressor.js';
import { lz4Frame } from '../../wire/frames.js';

const gzip = gzipBatch(recordsAt([1, 2]));
const linkedLz4 = withRecords(gzip, lz4Frame([{ stored: Buffer.of(1) }], '4040'), { compression: CODEC.lz4 });
const corrupt = withRecords(gzip, Buffer.of(1), { compression: CODEC.lz4 });

async function codecsOf(batches: Uint8Array[], decompression: DecompressionPolicy): Promise<number[]> {
  const fetched = { batches, highWatermark: asOffset(0), logStartOffset: asOffset(0) };
  const result = await decompressFetched({ decompress }, fetched, { decompression });
  return result.batches.map((batch) => readBatchHeader(batch).compression);
}

it('decompresses only the batches that the reader cannot receive as stored', async () => {
  expect(await codecsOf([gzip, linkedLz4], recordsPolicy(100))).toEqual([0, 0]);
  expect(await codecsOf([gzip, linkedLz4], batchesPolicy(false, 100))).toEqual([CODEC.gzip, 0]);
  expect(await codecsOf([gzip, linkedLz4], batchesPolicy(true, 100))).toEqual([CODEC.gzip, CODEC.lz4]);
});

it('stops decompressing when the response is full', async () => {
  expect(await codecsOf([gzip, gzip, gzip], { ...recordsPolicy(100), bytesMax: 1 })).toEqual([0]);
  expect(await codecsOf([gzip, gzip, gzip], recordsPolicy(2))).toEqual([0, 0]);
});

it('returns the batches before a corrupt batch, and then the error', async () => {
  expect(await codecsOf([gzip, corrupt, gzip], recordsPolicy(100))).toEqual([0]);
  await expect(codecsOf([corrupt], recordsPolicy(100))).rejects.toMatchObject({
    reason: 'CORRUPT_RECORD_BATCH',
  });
});
