/** Consumer-side record batches. A batch is decompressed and decoded lazily, when its records are requested. */
import {
  BATCH_ATTRIBUTE,
  BATCH_HEADER_BYTES,
  NO_PRODUCER,
  readBatchHeader,
} from '../../records/batch-header.js';
import type { BatchHeader } from '../../records/batch-header.js';
import { decodeRecordBatch } from '../../records/batch-decode.js';
import { stampProducer, writeBatchHeader } from '../../records/batch-encode.js';
import { stampBatch } from '../../records/batch-header.js';
import { asOffset } from '../../records/offset.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { fromServiceError } from '../../wire/status.js';
import { decompressed } from './compression.js';
import { partitionName } from '../routing/metadata-cache.js';
import { readable } from './received-record.js';
import type { ConsumedBatch } from '../types/consumer.js';
import type { PartitionRef } from '../types/base.js';
import type { ReadableRecord } from '../types/records.js';

/** Log start offset and high watermark of the partition when the broker sent the batch. */
export interface LogEnds {
  readonly highWatermark: number;
  readonly logStartOffset: number;
}

/**
 * Wraps an encoded batch, skipping records before `fromOffset`. Returns undefined if the whole batch precedes that
 * offset.
 */
export function consumedBatch(
  ref: PartitionRef,
  bytes: Uint8Array,
  fromOffset: number,
  ends: LogEnds,
): ConsumedBatch | undefined {
  const header = readBatchHeader(bytes);
  const nextOffset = header.baseOffset + header.lastOffsetDelta + 1;
  const baseOffset = Math.max(header.baseOffset, fromOffset);
  if (baseOffset >= nextOffset) return undefined;
  return {
    topic: ref.topic,
    partition: ref.partition,
    baseOffset,
    nextOffset,
    recordCount: nextOffset - baseOffset,
    highWatermark: ends.highWatermark,
    logStartOffset: ends.logStartOffset,
    records: () => decoded({ ...ref, bytes, header }, baseOffset, Number.MAX_SAFE_INTEGER),
  };
}

/**
 * Returns the undelivered part of a decoded batch by skipping the first `deliveredCount` records. Returns undefined
 * if no records remain.
 */
export function restOf(
  batch: ConsumedBatch,
  records: readonly ReadableRecord[],
  deliveredCount: number,
): ConsumedBatch | undefined {
  const rest = records.slice(deliveredCount);
  const [first] = rest;
  if (first === undefined) return undefined;
  return { ...batch, baseOffset: first.offset, recordCount: rest.length, records: () => rest };
}

/**
 * Decodes up to `maxRecords` records of a batch, starting at `fromOffset`.
 *
 * @throws BellwetherError CORRUPT_RECORD_BATCH, or UNSUPPORTED_RECORD_BATCH if the codec is unknown. The error
 * metadata contains the batch's partition and offsets.
 */
export function recordsOf(
  { topic, partition }: PartitionRef,
  bytes: Uint8Array,
  fromOffset: number,
  maxRecords: number,
): ReadableRecord[] {
  return decoded({ topic, partition, bytes, header: readBatchHeader(bytes) }, fromOffset, maxRecords);
}

interface PartitionBatch extends PartitionRef {
  readonly bytes: Uint8Array;
  readonly header: BatchHeader;
}

function decoded(batch: PartitionBatch, fromOffset: number, maxRecords: number): ReadableRecord[] {
  try {
    return decodeRecordBatch(
      uncompressedBatch(batch.bytes, batch.header),
      asOffset(fromOffset),
      maxRecords,
    ).map(readable);
  } catch (error) {
    throw unreadable(batch, fromServiceError(error));
  }
}

/** Adds the batch's partition and offsets to a decoding error, so that the caller can skip the batch. */
function unreadable({ topic, partition, header }: PartitionBatch, error: BellwetherError): BellwetherError {
  const nextOffset = header.baseOffset + header.lastOffsetDelta + 1;
  const location = `${partitionName({ topic, partition })}, offsets ${header.baseOffset} to ${nextOffset - 1}`;
  return new BellwetherError(error.reason, `${location}: ${error.message}`, {
    metadata: {
      ...error.metadata,
      topic,
      partition: String(partition),
      offset: String(header.baseOffset),
      next_offset: String(nextOffset),
    },
    cause: error,
  });
}

/** Returns the batch in uncompressed form, with a recomputed checksum. */
export function uncompressedBatch(bytes: Uint8Array, header: BatchHeader): Uint8Array {
  if (header.compression === 0) return bytes;
  const body = decompressed(bytes.subarray(BATCH_HEADER_BYTES), header.compression);
  // Allocate a Buffer, so that keys and values have the same type in compressed and uncompressed batches.
  const batch = Buffer.alloc(BATCH_HEADER_BYTES + body.length);
  batch.set(body, BATCH_HEADER_BYTES);
  const { recordCount, baseTimestampMs, maxTimestampMs, attributes } = header;
  const timestampType = attributes & BATCH_ATTRIBUTE.LOG_APPEND_TIME;
  writeBatchHeader(batch, { recordCount, baseTimestampMs, maxTimestampMs, attributes: timestampType });
  stampProducer(batch, NO_PRODUCER);
  stampBatch(batch, header.baseOffset, header.leaderEpoch);
  return batch;
}
