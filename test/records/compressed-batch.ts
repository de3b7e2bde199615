/** Record batches as a client compresses them, truthful or not. */
import { gzipSync } from 'node:zlib';
import { crc32c } from '../../src/base/crc32c.js';
import { BatchBuilder } from '../../src/records/batch-builder.js';
import {
  BATCH_CRC_START,
  BATCH_FIELD,
  NO_PRODUCER,
  viewOf,
  writeInt64,
} from '../../src/records/batch-header.js';
import type { LogRecord } from '../../src/records/log-record.js';

export const GZIP = 1;

/** One record for each time. */
export function recordsAt(times: readonly number[]): LogRecord[] {
  return times.map((timestampMs) => ({ key: undefined, value: undefined, headers: [], timestampMs }));
}

/** One batch of the records; with another `body` than theirs it lies. */
export function gzipBatch(records: readonly LogRecord[], body?: Uint8Array): Uint8Array {
  const builder = new BatchBuilder(2 ** 30, 2 ** 30);
  for (const record of records) builder.tryAppend(record);
  return builder.finish(NO_PRODUCER, { compression: GZIP, body: gzipSync(body ?? builder.body) });
}

/** Writes another greatest timestamp, and other attributes, into the header, and makes the checksum right. */
export function claim(batch: Uint8Array, maxTimestampMs: number, attributes?: number): Uint8Array {
  const view = viewOf(batch);
  writeInt64(view, BATCH_FIELD.MAX_TIMESTAMP, maxTimestampMs);
  if (attributes !== undefined) view.setInt16(BATCH_FIELD.ATTRIBUTES, attributes);
  view.setUint32(BATCH_FIELD.CRC, crc32c(batch, BATCH_CRC_START));
  return batch;
}
