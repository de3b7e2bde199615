/** Answers whose records were compressed well, over real gRPC with its usual limits. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { type ConsumeResponse, FetchFormat } from '../../gen/bellwether/v1/log_service.js';
import { crc32c } from '../../src/base/crc32c.js';
import { decodeRecordBatch } from '../../src/records/batch-decode.js';
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import {
  BATCH_CRC_START,
  BATCH_FIELD,
  BATCH_HEADER_BYTES,
  BATCH_LENGTH_OVERHEAD_BYTES,
  readBatchHeader,
} from '../../src/records/batch-header.js';
import { asOffset } from '../../src/records/offset.js';
import { encodeUtf8 } from '../../src/records/utf8.js';
import { CODEC } from '../../src/wire/codecs.js';
import { batchesFor, decodeBatches } from '../../src/rpc/convert-records.js';
import { remaining } from '../records/remaining-batch.js';
import { compress } from '../wire/snappy.js';
import { text, Wire } from './handlers/wire.js';

/** Records of 100 KB each, in a batch that takes far less in snappy. */
function snappyBatch(recordCount: number): Uint8Array {
  const value = new Uint8Array(100_000);
  const records = Array.from({ length: recordCount }, (_, n) => {
    return { key: encodeUtf8(String(n)), value, headers: [], timestampMs: 1 };
  });
  const plain = Buffer.from(encodeRecordBatch(records));
  const body = compress(plain.subarray(BATCH_HEADER_BYTES));
  const batch = Buffer.concat([plain.subarray(0, BATCH_HEADER_BYTES), body]);
  batch.writeInt32BE(batch.length - BATCH_LENGTH_OVERHEAD_BYTES, BATCH_FIELD.BATCH_LENGTH);
  batch.writeInt16BE(CODEC.snappy, BATCH_FIELD.ATTRIBUTES);
  batch.writeUInt32BE(crc32c(batch, BATCH_CRC_START), BATCH_FIELD.CRC);
  return batch;
}

describe('A batch that is small in snappy and large without', () => {
  const RECORDS = 60;
  const keys = Array.from({ length: RECORDS }, (_, n) => String(n));
  const topic = 'packed';
  /** A busy machine may have another broker lead meanwhile. */
  const allowFollower = true;
  let wire: Wire;
  let leader = '';

  beforeAll(async () => {
    wire = await Wire.start('packed');
    ({ leader } = await wire.at('n1').partitionLeader({ topic: 'packed' }));
    const recordBatch = snappyBatch(RECORDS);
    // A cluster that has just begun takes snappy once all brokers have said that they know it.
    await vi.waitFor(() => wire.at(leader).produce({ topic: 'packed', recordBatch }), 5_000);
  });

  afterAll(() => wire.close());

  const keysOf = (batch: Uint8Array, offset: number) =>
    decodeRecordBatch(batch, asOffset(offset)).map(({ key }) => text(key));

  it('is fetched to its end by a client with the usual limit, in either form', async () => {
    for (const format of [FetchFormat.RECORDS, FetchFormat.RECORD_BATCHES]) {
      const seen: (string | undefined)[] = [];
      let answers = 0;
      for (let offset = 0; offset < RECORDS; answers++) {
        const answer = await wire.at(leader).fetch({ topic, offset, format, allowFollower });
        seen.push(...answer.records.map(({ key }) => text(key)));
        for (const batch of answer.recordBatches) seen.push(...keysOf(batch, offset));
        offset = answer.nextOffset;
      }
      expect(seen).toEqual(keys);
      expect(answers).toBeLessThan(6);
    }
  });

  it('is consumed so, too', async () => {
    for (const format of [FetchFormat.RECORDS, FetchFormat.RECORD_BATCHES]) {
      const seen: (string | undefined)[] = [];
      const start = { $case: 'offset', value: 0 } as const;
      let offset = 0;
      for await (const answer of wire
        .at(leader)
        .consume({ topic, start, untilEnd: true, format, allowFollower })) {
        const { records, recordBatches, nextOffset } = answer as ConsumeResponse;
        seen.push(...records.map(({ key }) => text(key)));
        for (const batch of recordBatches) seen.push(...keysOf(batch, offset));
        offset = nextOffset;
      }
      expect(seen).toEqual(keys);
    }
  });

  it('comes as it is stored to a reader of any codec', async () => {
    const format = FetchFormat.RECORD_BATCHES;
    const { recordBatches, nextOffset } = await wire
      .at(leader)
      .fetch({ topic, offset: 0, format, anyCodec: true, allowFollower });
    expect(recordBatches.map((batch) => readBatchHeader(batch).compression)).toEqual([CODEC.snappy]);
    expect(nextOffset).toBe(RECORDS);
  });
});

describe('Batches of which records were cleaned away', () => {
  const batches = [remaining([0, 4, 5]), remaining([], 110), remaining([9], 120), remaining([0, 1], 130)];
  const offsetsOf = (from: number, end: number, anyCodec: boolean) => {
    const { recordBatches, nextOffset } = batchesFor(batches, from, end, anyCodec);
    // As the first release does: the records of a batch are counted from its base offset.
    const counted = recordBatches.flatMap((batch) => {
      const { baseOffset, recordCount } = readBatchHeader(batch);
      return Array.from({ length: recordCount }, (_, nth) => baseOffset + nth);
    });
    return [counted, nextOffset];
  };

  it.each([true, false])('are sent as batches whose records can be counted, any codec %s', (anyCodec) => {
    expect(offsetsOf(100, Infinity, anyCodec)).toEqual([[100, 104, 105, 129, 130, 131], 140]);
    expect(offsetsOf(102, Infinity, anyCodec)).toEqual([[104, 105, 129, 130, 131], 140]);
    expect(offsetsOf(107, 112, anyCodec)).toEqual([[], 120]);
  });

  it('are sent as records, with the offset behind what is gone', () => {
    const found = (from: number, recordsMax: number) => {
      const { records, nextOffset } = decodeBatches(batches, from, recordsMax);
      return [records.map(({ offset }) => offset), nextOffset];
    };
    expect(found(101, 100)).toEqual([[104, 105, 129, 130, 131], 140]);
    expect(found(100, 2)).toEqual([[100, 104], 105]);
    expect(found(132, 100)).toEqual([[], 140]);
  });
});
