/** Encodes records as a Kafka v2 record batch. batch-header.ts and record-walk.ts describe the layout. */

import { invariant } from '../base/invariant.js';
import {
  BATCH_ATTRIBUTE,
  BATCH_CRC_START,
  BATCH_FIELD,
  BATCH_HEADER_BYTES,
  BATCH_LENGTH_OVERHEAD_BYTES,
  BATCH_MAGIC,
  type BatchProducer,
  NO_PRODUCER,
  viewOf,
  writeInt64,
  writeProducer,
} from './batch-header.js';
import { crc32c } from '../base/crc32c.js';
import type { LogRecord } from './log-record.js';
import { NULL_SIZE } from './record-walk.js';
import { utf8Size, writeUtf8 } from './utf8.js';
import { varintSize, varlongSize, writeVarint, writeVarlong } from './varint.js';
import { INT32_MAX } from '../base/limits.js';

const INT16_MAX = 32_767;

/** Value of a record's attributes byte, which is unused (KIP-98). */
const NO_ATTRIBUTES = 0;

/** Sentinel for an absent leader epoch or timestamp. */
const NONE = -1;

/**
 * Encodes one or more records as an uncompressed batch with base offset 0 and leader epoch -1. Timestamps must be
 * integers of at least -1. Each payload is copied once, into a buffer of the exact size.
 *
 * @param producer ID, epoch and sequence number of an idempotent producer. See `writeProducer` for the valid
 * ranges.
 */
export function encodeRecordBatch(
  records: readonly LogRecord[],
  producer: BatchProducer = NO_PRODUCER,
): Uint8Array {
  const first = records[0];
  invariant(first !== undefined, 'a record batch must have at least one record');
  const bodySizes = new Array<number>(records.length);
  let sizeBytes = BATCH_HEADER_BYTES;
  let maxTimestampMs = NONE;
  for (const [delta, record] of records.entries()) {
    checkTimestamp(record.timestampMs);
    maxTimestampMs = Math.max(maxTimestampMs, record.timestampMs);
    const bodySize = recordBodySize(record, record.timestampMs - first.timestampMs, delta);
    bodySizes[delta] = bodySize;
    sizeBytes += varintSize(bodySize) + bodySize;
    invariant(sizeBytes <= INT32_MAX, 'a record batch size must fit in its int32 length field', {
      sizeBytes,
    });
  }

  const batch = new Uint8Array(sizeBytes);
  let position = BATCH_HEADER_BYTES;
  for (const [delta, record] of records.entries()) {
    // `?? 0` only satisfies the type checker. The first pass stored a size for every record.
    position = writeVarint(batch, position, bodySizes[delta] ?? 0);
    position = writeRecordBody(batch, position, record, record.timestampMs - first.timestampMs, delta);
  }
  invariant(position === sizeBytes, 'the encoded batch size must match the computed size', {
    position,
    sizeBytes,
  });
  const { timestampMs: baseTimestampMs } = first;
  writeBatchHeader(batch, { recordCount: records.length, baseTimestampMs, maxTimestampMs });
  stampProducer(batch, producer);
  return batch;
}

/**
 * Sets the producer ID, epoch and base sequence of a batch in place, and recomputes the checksum. Used, for
 * example, to retry a batch with a new producer epoch. See `writeProducer` for the valid ranges.
 */
export function stampProducer(batch: Uint8Array, producer: BatchProducer): void {
  const { id, epoch, baseSequence } = producer;
  const isNone = id === -1 && epoch === -1 && baseSequence === -1;
  const isInRange =
    id >= 0 && epoch >= 0 && epoch <= INT16_MAX && baseSequence >= 0 && baseSequence <= INT32_MAX;
  invariant(isNone || isInRange, 'producer ID, epoch or sequence number out of range', {
    id,
    epoch,
    baseSequence,
  });
  const view = viewOf(batch);
  writeProducer(view, producer);
  view.setUint32(BATCH_FIELD.CRC, crc32c(batch, BATCH_CRC_START));
}

/** Sets the maximum timestamp in the batch header in place and recomputes the checksum. */
export function stampMaxTimestamp(batch: Uint8Array, maxTimestampMs: number): void {
  checkTimestamp(maxTimestampMs);
  const view = viewOf(batch);
  writeInt64(view, BATCH_FIELD.MAX_TIMESTAMP, maxTimestampMs);
  view.setUint32(BATCH_FIELD.CRC, crc32c(batch, BATCH_CRC_START));
}

/**
 * Sets the batch's timestamp type to `LogAppendTime` and its timestamp to `nowMs`. Modifies the batch in place and
 * recomputes the checksum.
 */
export function stampAppendTime(batch: Uint8Array, nowMs: number): void {
  const view = viewOf(batch);
  const attributes = view.getInt16(BATCH_FIELD.ATTRIBUTES);
  view.setInt16(BATCH_FIELD.ATTRIBUTES, attributes | BATCH_ATTRIBUTE.LOG_APPEND_TIME);
  stampMaxTimestamp(batch, nowMs);
}

function checkTimestamp(timestampMs: number): void {
  invariant(Number.isSafeInteger(timestampMs) && timestampMs >= NONE, 'timestamp out of range', {
    timestampMs,
  });
}

/** Returns the encoded size of a record, excluding its length field. */
export function recordBodySize(record: LogRecord, timestampDeltaMs: number, offsetDelta: number): number {
  let sizeBytes =
    1 +
    varlongSize(timestampDeltaMs) +
    varintSize(offsetDelta) +
    nullableSize(record.key) +
    nullableSize(record.value) +
    varintSize(record.headers.length);
  for (const { key, value } of record.headers) {
    const keySize = utf8Size(key);
    sizeBytes += varintSize(keySize) + keySize + nullableSize(value);
  }
  return sizeBytes;
}

function nullableSize(bytes: Uint8Array | undefined): number {
  return bytes === undefined ? varintSize(NULL_SIZE) : varintSize(bytes.length) + bytes.length;
}

/** Writes a record without its length field and returns the next write position. */
export function writeRecordBody(
  batch: Uint8Array,
  position: number,
  record: LogRecord,
  timestampDeltaMs: number,
  offsetDelta: number,
): number {
  batch[position] = NO_ATTRIBUTES;
  let next = writeVarlong(batch, position + 1, timestampDeltaMs);
  next = writeVarint(batch, next, offsetDelta);
  next = writeNullable(batch, next, record.key);
  next = writeNullable(batch, next, record.value);
  next = writeVarint(batch, next, record.headers.length);
  for (const { key, value } of record.headers) {
    next = writeVarint(batch, next, utf8Size(key));
    next = writeUtf8(batch, next, key);
    next = writeNullable(batch, next, value);
  }
  return next;
}

function writeNullable(batch: Uint8Array, position: number, bytes: Uint8Array | undefined): number {
  if (bytes === undefined) return writeVarint(batch, position, NULL_SIZE);
  const next = writeVarint(batch, position, bytes.length);
  batch.set(bytes, next);
  return next + bytes.length;
}

/** The batch header fields that summarize the records. */
export interface BatchHeaderFields {
  readonly recordCount: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  /** Batch attributes (see `BATCH_ATTRIBUTE`). Defaults to 0, which means uncompressed. */
  readonly attributes?: number;
}

/**
 * Writes the batch header, except for the producer fields and the checksum. `stampProducer` writes those fields.
 */
export function writeBatchHeader(
  batch: Uint8Array,
  { recordCount, baseTimestampMs, maxTimestampMs, attributes = 0 }: BatchHeaderFields,
): void {
  const view = viewOf(batch);
  writeInt64(view, BATCH_FIELD.BASE_OFFSET, 0);
  view.setInt32(BATCH_FIELD.BATCH_LENGTH, batch.length - BATCH_LENGTH_OVERHEAD_BYTES);
  view.setInt32(BATCH_FIELD.LEADER_EPOCH, NONE);
  view.setInt8(BATCH_FIELD.MAGIC, BATCH_MAGIC);
  view.setInt16(BATCH_FIELD.ATTRIBUTES, attributes);
  view.setInt32(BATCH_FIELD.LAST_OFFSET_DELTA, recordCount - 1);
  writeInt64(view, BATCH_FIELD.BASE_TIMESTAMP, baseTimestampMs);
  writeInt64(view, BATCH_FIELD.MAX_TIMESTAMP, maxTimestampMs);
  view.setInt32(BATCH_FIELD.RECORD_COUNT, recordCount);
}
