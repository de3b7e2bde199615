/**
 * Rewrites record batches, for example after log compaction. Retained records keep their offsets and timestamps.
 */

import { crc32c } from '../base/crc32c.js';
import { encodeRecordBatch } from './batch-encode.js';
import {
  BATCH_ATTRIBUTE,
  BATCH_CRC_START,
  BATCH_FIELD,
  BATCH_HEADER_BYTES,
  BATCH_LENGTH_OVERHEAD_BYTES,
  stampBatch,
  viewOf,
  writeInt64,
} from './batch-header.js';
import type { StoredRecord } from './log-record.js';
import type { Offset } from './offset.js';

/** Byte range of one record within a batch body. */
export interface RecordSpan {
  readonly start: number;
  readonly end: number;
}

/** Header fields to overwrite when a batch is rewritten. */
export interface HeaderUpdates {
  /** Compression codec ID, or 0 for no compression. */
  readonly compression: number;
  readonly recordCount?: number;
  readonly maxTimestampMs?: number;
}

/** Returns a copy of `batch` with `records` as its body and `updates` applied to its header. */
export function withRecords(batch: Uint8Array, records: Uint8Array, updates: HeaderUpdates): Uint8Array {
  const rewritten = new Uint8Array(BATCH_HEADER_BYTES + records.length);
  rewritten.set(batch.subarray(0, BATCH_HEADER_BYTES));
  rewritten.set(records, BATCH_HEADER_BYTES);
  const view = viewOf(rewritten);
  const { compression, recordCount, maxTimestampMs } = updates;
  const attributes = view.getInt16(BATCH_FIELD.ATTRIBUTES) & ~BATCH_ATTRIBUTE.COMPRESSION_MASK;
  view.setInt32(BATCH_FIELD.BATCH_LENGTH, rewritten.length - BATCH_LENGTH_OVERHEAD_BYTES);
  view.setInt16(BATCH_FIELD.ATTRIBUTES, attributes | compression);
  if (recordCount !== undefined) view.setInt32(BATCH_FIELD.RECORD_COUNT, recordCount);
  if (maxTimestampMs !== undefined) writeInt64(view, BATCH_FIELD.MAX_TIMESTAMP, maxTimestampMs);
  view.setUint32(BATCH_FIELD.CRC, crc32c(rewritten, BATCH_CRC_START));
  return rewritten;
}

/** Concatenates the given byte ranges of `records`. */
export function concatSpans(records: Uint8Array, spans: readonly RecordSpan[]): Uint8Array {
  const bytes = new Uint8Array(spans.reduce((sum, { start, end }) => sum + end - start, 0));
  let at = 0;
  for (const { start, end } of spans) {
    bytes.set(records.subarray(start, end), at);
    at += end - start;
  }
  return bytes;
}

/**
 * Encodes records as batches with contiguous offsets, starting a new batch at each offset gap. The records must be
 * in offset order. Clients from the first release require contiguous offsets, because they compute each offset by
 * counting from the base offset.
 */
export function denseBatches(records: readonly StoredRecord[], leaderEpoch: number): Uint8Array[] {
  const runs: { readonly baseOffset: Offset; readonly records: StoredRecord[] }[] = [];
  for (const record of records) {
    const run = runs.at(-1);
    if (run !== undefined && run.baseOffset + run.records.length === record.offset) run.records.push(record);
    else runs.push({ baseOffset: record.offset, records: [record] });
  }
  return runs.map((run) => {
    const batch = encodeRecordBatch(run.records);
    stampBatch(batch, run.baseOffset, leaderEpoch);
    return batch;
  });
}
