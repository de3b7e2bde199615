/** Record batches of which some records go: the others keep their offsets and their times. Pure. */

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

/** Where one record stands in the records of a batch. */
export interface RecordSpan {
  readonly start: number;
  readonly end: number;
}

/** What a header is to say that its batch does not say yet. */
export interface ChangedFacts {
  /** As the attributes have it; 0 for none. */
  readonly compression: number;
  readonly recordCount?: number;
  readonly maxTimestampMs?: number;
}

/** `batch` with other bytes for its records. Its header says the same as before, but for `facts`. */
export function withRecords(batch: Uint8Array, records: Uint8Array, facts: ChangedFacts): Uint8Array {
  const made = new Uint8Array(BATCH_HEADER_BYTES + records.length);
  made.set(batch.subarray(0, BATCH_HEADER_BYTES));
  made.set(records, BATCH_HEADER_BYTES);
  const view = viewOf(made);
  const { compression, recordCount, maxTimestampMs } = facts;
  const attributes = view.getInt16(BATCH_FIELD.ATTRIBUTES) & ~BATCH_ATTRIBUTE.COMPRESSION_MASK;
  view.setInt32(BATCH_FIELD.BATCH_LENGTH, made.length - BATCH_LENGTH_OVERHEAD_BYTES);
  view.setInt16(BATCH_FIELD.ATTRIBUTES, attributes | compression);
  if (recordCount !== undefined) view.setInt32(BATCH_FIELD.RECORD_COUNT, recordCount);
  if (maxTimestampMs !== undefined) writeInt64(view, BATCH_FIELD.MAX_TIMESTAMP, maxTimestampMs);
  view.setUint32(BATCH_FIELD.CRC, crc32c(made, BATCH_CRC_START));
  return made;
}

/** The bytes of some records, one behind the other. */
export function joined(records: Uint8Array, spans: readonly RecordSpan[]): Uint8Array {
  const bytes = new Uint8Array(spans.reduce((sum, { start, end }) => sum + end - start, 0));
  let at = 0;
  for (const { start, end } of spans) {
    bytes.set(records.subarray(start, end), at);
    at += end - start;
  }
  return bytes;
}

/**
 * Batches of records whose offsets rise, without holes inside of a batch: clients of the first release count records from the
 * base offset.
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
