/**
 * The header of a Kafka record batch in format version 2 (magic 2).
 *
 * Layout, big-endian (https://kafka.apache.org/documentation/#recordbatch):
 *
 *     byte  size  field
 *        0     8  base offset               set by the leader; not covered by the checksum
 *        8     4  batch length              number of bytes after this field
 *       12     4  partition leader epoch    Raft term, set by the leader; not covered by the checksum
 *       16     1  magic                     2
 *       17     4  CRC-32C                   covers byte 21 to the end
 *       21     2  attributes                bits 0-2 compression, 3 log append time, 4 transactional,
 *                                           5 control, 6 delete horizon, others unused
 *       23     4  last offset delta         record count - 1, or greater after log compaction
 *       27     8  base timestamp            timestamp of the first record in ms; -1 if absent
 *       35     8  max timestamp             in ms; -1 if absent
 *       43     8  producer ID               -1 if absent
 *       51     2  producer epoch            -1 if absent
 *       53     4  base sequence             -1 if absent
 *       57     4  record count
 *       61        records (see record-walk.ts)
 */

import { invariant } from '../base/invariant.js';
import { asOffset, type Offset } from './offset.js';

export const BATCH_HEADER_BYTES = 61;

/**
 * Combined size of the base offset and batch length fields (Kafka's `LOG_OVERHEAD`). The batch length does not
 * include these bytes.
 */
export const BATCH_LENGTH_OVERHEAD_BYTES = 12;

/** The only supported record batch format version. */
export const BATCH_MAGIC = 2;

/** Position of the first byte covered by the checksum. */
export const BATCH_CRC_START = 21;

/** Byte position of each header field. */
export const BATCH_FIELD = {
  BASE_OFFSET: 0,
  BATCH_LENGTH: 8,
  LEADER_EPOCH: 12,
  MAGIC: 16,
  CRC: 17,
  ATTRIBUTES: 21,
  LAST_OFFSET_DELTA: 23,
  BASE_TIMESTAMP: 27,
  MAX_TIMESTAMP: 35,
  PRODUCER_ID: 43,
  PRODUCER_EPOCH: 51,
  BASE_SEQUENCE: 53,
  RECORD_COUNT: 57,
} as const;

/** Bit masks for the attributes field. */
export const BATCH_ATTRIBUTE = {
  COMPRESSION_MASK: 0b111,
  LOG_APPEND_TIME: 1 << 3,
  TRANSACTIONAL: 1 << 4,
  CONTROL: 1 << 5,
  DELETE_HORIZON: 1 << 6,
} as const;

/** The parsed fields of a batch header. The values are not validated. */
export interface BatchHeader {
  /** Offset of the first record. The value is arbitrary until the leader assigns offsets. */
  readonly baseOffset: Offset;
  /** Total batch size in bytes, derived from the length field. */
  readonly sizeBytes: number;
  /**
   * Partition leader epoch, which is the Raft term of the leader that appended the batch. The value is -1 until the
   * batch is appended.
   */
  readonly leaderEpoch: number;
  readonly magic: number;
  /** CRC-32C as an unsigned integer. */
  readonly crc: number;
  readonly attributes: number;
  /** Compression codec: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd. */
  readonly compression: number;
  readonly lastOffsetDelta: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  /**
   * Producer ID. This int64 is stored as a JavaScript number, so it is exact only up to 2^53. The same limit
   * applies to the timestamps.
   */
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
}

/** Returns the end offset of a batch (last offset + 1). Log compaction does not change the end offset. */
export function endOffsetOf({
  baseOffset,
  lastOffsetDelta,
}: Pick<BatchHeader, 'baseOffset' | 'lastOffsetDelta'>): Offset {
  return asOffset(baseOffset + lastOffsetDelta + 1);
}

/** Returns whether log compaction has removed records from the batch, leaving gaps in its offsets. */
export function hasOffsetGaps({
  lastOffsetDelta,
  recordCount,
}: Pick<BatchHeader, 'lastOffsetDelta' | 'recordCount'>): boolean {
  return recordCount !== lastOffsetDelta + 1;
}

/** The producer ID, producer epoch and first sequence number of a batch from an idempotent producer. */
export interface BatchProducer {
  readonly id: number;
  readonly epoch: number;
  readonly baseSequence: number;
}

/** Producer fields of a batch from a non-idempotent producer. */
export const NO_PRODUCER: BatchProducer = { id: -1, epoch: -1, baseSequence: -1 };

/** Reads the header of `batch`, which must hold at least `BATCH_HEADER_BYTES`. */
export function readBatchHeader(batch: Uint8Array): BatchHeader {
  invariant(batch.length >= BATCH_HEADER_BYTES, 'a record batch must be at least as long as its header', {
    sizeBytes: batch.length,
  });
  const view = viewOf(batch);
  const attributes = view.getInt16(BATCH_FIELD.ATTRIBUTES);
  return {
    // Cast instead of calling `asOffset`: a producer can send any base offset, and validation ignores it.
    baseOffset: readInt64(view, BATCH_FIELD.BASE_OFFSET) as Offset,
    sizeBytes: view.getInt32(BATCH_FIELD.BATCH_LENGTH) + BATCH_LENGTH_OVERHEAD_BYTES,
    leaderEpoch: view.getInt32(BATCH_FIELD.LEADER_EPOCH),
    magic: view.getInt8(BATCH_FIELD.MAGIC),
    crc: view.getUint32(BATCH_FIELD.CRC),
    attributes,
    compression: attributes & BATCH_ATTRIBUTE.COMPRESSION_MASK,
    lastOffsetDelta: view.getInt32(BATCH_FIELD.LAST_OFFSET_DELTA),
    baseTimestampMs: readInt64(view, BATCH_FIELD.BASE_TIMESTAMP),
    maxTimestampMs: readInt64(view, BATCH_FIELD.MAX_TIMESTAMP),
    producerId: readInt64(view, BATCH_FIELD.PRODUCER_ID),
    producerEpoch: view.getInt16(BATCH_FIELD.PRODUCER_EPOCH),
    baseSequence: view.getInt32(BATCH_FIELD.BASE_SEQUENCE),
    recordCount: view.getInt32(BATCH_FIELD.RECORD_COUNT),
  };
}

/**
 * Writes the producer ID, epoch and base sequence in place. The values must be non-negative. The ID must fit in 53
 * bits, the epoch in 15 bits and the sequence in 31 bits. The caller must recompute the checksum afterwards.
 */
export function writeProducer(view: DataView, { id, epoch, baseSequence }: BatchProducer): void {
  writeInt64(view, BATCH_FIELD.PRODUCER_ID, id);
  view.setInt16(BATCH_FIELD.PRODUCER_EPOCH, epoch);
  view.setInt32(BATCH_FIELD.BASE_SEQUENCE, baseSequence);
}

/**
 * Returns whether the batch's timestamp type is `LogAppendTime`. With that type, the maximum timestamp in the
 * header overrides the record timestamps.
 */
export function hasLogAppendTime({ attributes }: Pick<BatchHeader, 'attributes'>): boolean {
  return (attributes & BATCH_ATTRIBUTE.LOG_APPEND_TIME) !== 0;
}

/**
 * Sets the base offset and leader epoch of `batch` in place. The checksum stays valid because it does not cover
 * these fields. `leaderEpoch` is the leader's term, from -1 to 2^31 - 1.
 */
export function stampBatch(batch: Uint8Array, baseOffset: Offset, leaderEpoch: number): void {
  invariant(batch.length >= BATCH_HEADER_BYTES, 'a record batch must be at least as long as its header', {
    sizeBytes: batch.length,
  });
  invariant((leaderEpoch | 0) === leaderEpoch && leaderEpoch >= -1, 'leader epoch out of range', {
    leaderEpoch,
  });
  const view = viewOf(batch);
  writeInt64(view, BATCH_FIELD.BASE_OFFSET, asOffset(baseOffset));
  view.setInt32(BATCH_FIELD.LEADER_EPOCH, leaderEpoch);
}

/** Returns a `DataView` that shares memory with `bytes`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Writes a safe integer as an int64. */
export function writeInt64(view: DataView, position: number, value: number): void {
  invariant(Number.isSafeInteger(value), 'int64 out of range', { value });
  view.setInt32(position, Math.floor(value / 2 ** 32));
  view.setUint32(position + 4, value >>> 0);
}

/**
 * Reads an int64 as a number. A value beyond 2^53 loses precision, and the caller can detect this with
 * `Number.isSafeInteger`.
 */
function readInt64(view: DataView, position: number): number {
  return view.getInt32(position) * 2 ** 32 + view.getUint32(position + 4);
}
