/** Validates record batches from producers before they are appended. */

import {
  BATCH_ATTRIBUTE,
  BATCH_CRC_START,
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  readBatchHeader,
  type BatchHeader,
} from './batch-header.js';
import { MalformedBytesError } from './byte-cursor.js';
import { crc32c } from '../base/crc32c.js';
import { NULL_SIZE, RecordWalk } from './record-walk.js';

/** Highest compression codec ID. Kafka numbers none, gzip, snappy, LZ4 and zstd from 0 to 4. */
const CODEC_MAX = 4;

/**
 * Maximum number of record headers per batch. This many headers fit in an uncompressed 1 MiB batch. Without the
 * limit, validating the headers of a highly compressed batch could block the event loop.
 */
const HEADERS_MAX = 2 ** 19;

/** Maximum number of keyless records listed in an error. */
const KEYLESS_REPORTED_MAX = 1_000;

/** Limits that a record batch must satisfy. */
export interface RecordBatchLimits {
  /** Maximum batch size, including the header. */
  readonly batchBytesMax: number;
  readonly recordsMax: number;
  /** Whether every record must have a key, as compacted topics require. */
  readonly needsKeys?: boolean | undefined;
  /** Inclusive range of valid record timestamps. Records without a timestamp are always valid. */
  readonly timestamps?: { readonly minMs: number; readonly maxMs: number } | undefined;
}

/**
 * A validation failure. `reason` is an error reason from the error table, and `metadata` holds the invalid values.
 */
export interface RecordBatchRejection {
  readonly ok: false;
  readonly reason: 'CORRUPT_RECORD_BATCH' | 'UNSUPPORTED_RECORD_BATCH' | 'RECORD_BATCH_TOO_LARGE';
  readonly message: string;
  readonly metadata: Record<string, string>;
}

/** The result of successfully validating the records of a batch. */
export interface ValidatedRecords {
  readonly ok: true;
  /**
   * The highest record timestamp, or -1 if no record has a timestamp. This value can differ from the maximum
   * timestamp in the batch header.
   */
  readonly maxTimestampMs: number;
}

export interface AcceptedBatch extends ValidatedRecords, Pick<RecordBatchLimits, 'needsKeys' | 'timestamps'> {
  readonly header: BatchHeader;
}

export type RecordBatchValidation = AcceptedBatch | RecordBatchRejection;

/**
 * Validates that `batch` is exactly one complete Kafka v2 batch without transactional or control records. Checks
 * the sizes, checksum, counts, producer fields and every record, without per-record allocations. Ignores the base
 * offset and leader epoch, which the leader overwrites.
 *
 * The records of a compressed batch are not checked. Decompress them and call `validateRecords`.
 */
export function validateRecordBatch(batch: Uint8Array, limits: RecordBatchLimits): RecordBatchValidation {
  if (batch.length > limits.batchBytesMax) {
    const message = `the record batch exceeds the maximum batch size of ${limits.batchBytesMax} bytes, which is the lower of the topic's max.message.bytes and the broker's limit`;
    return reject('RECORD_BATCH_TOO_LARGE', message, {
      size_bytes: batch.length,
      limit_bytes: limits.batchBytesMax,
    });
  }
  if (batch.length < BATCH_HEADER_BYTES) {
    return corrupt('the record batch is shorter than its header', { size_bytes: batch.length });
  }
  const header = readBatchHeader(batch);
  const rejection =
    checkEnvelope(batch, header) ??
    checkBatchAttributes(header.attributes) ??
    checkProducer(header) ??
    checkCounts(header, limits) ??
    checkTimestamps(header);
  if (rejection !== undefined) return rejection;
  const { needsKeys, timestamps } = limits;
  if (header.compression !== 0) {
    // Estimate the maximum timestamp from the header. The base timestamp is the first record's timestamp.
    const maxTimestampMs = Math.max(header.baseTimestampMs, header.maxTimestampMs);
    return { ok: true, header, needsKeys, timestamps, maxTimestampMs };
  }
  const result = validateRecords(batch, header, BATCH_HEADER_BYTES, needsKeys, timestamps);
  return result.ok
    ? { ok: true, header, needsKeys, timestamps, maxTimestampMs: result.maxTimestampMs }
    : result;
}

/**
 * Checks the magic byte, length and checksum. The magic byte is checked first because it determines the positions
 * of the other fields.
 */
function checkEnvelope(batch: Uint8Array, header: BatchHeader): RecordBatchRejection | undefined {
  if (header.magic !== BATCH_MAGIC) {
    return unsupported('the record batch is not in message format v2 (magic 2)', { magic: header.magic });
  }
  if (header.sizeBytes !== batch.length) {
    return corrupt('the length field of the record batch does not match its size', {
      length_field_size_bytes: header.sizeBytes,
      size_bytes: batch.length,
    });
  }
  const crc = crc32c(batch, BATCH_CRC_START);
  if (header.crc !== crc) {
    return corrupt('the record batch failed its CRC check', { crc_field: header.crc, crc });
  }
  return undefined;
}

/** Rejects a batch whose attributes require a feature that this release does not support. */
export function checkBatchAttributes(attributes: number): RecordBatchRejection | undefined {
  const compression = attributes & BATCH_ATTRIBUTE.COMPRESSION_MASK;
  if (compression > CODEC_MAX) {
    return unsupported('the record batch uses an unsupported compression codec', { compression });
  }
  if ((attributes & BATCH_ATTRIBUTE.TRANSACTIONAL) !== 0) {
    return unsupported('transactional record batches are not supported', { attributes });
  }
  if ((attributes & BATCH_ATTRIBUTE.CONTROL) !== 0) {
    return unsupported('control record batches are not supported', { attributes });
  }
  if ((attributes & ~(BATCH_ATTRIBUTE.LOG_APPEND_TIME | BATCH_ATTRIBUTE.COMPRESSION_MASK)) !== 0) {
    return unsupported('the record batch sets the delete horizon flag or an unknown attribute flag', {
      attributes,
    });
  }
  return undefined;
}

/** Checks the producer fields. As in Kafka, the epoch and sequence number are ignored if the producer ID is -1. */
function checkProducer(header: BatchHeader): RecordBatchRejection | undefined {
  const { producerId, producerEpoch, baseSequence } = header;
  if (producerId === -1) return undefined;
  if (Number.isSafeInteger(producerId) && producerId >= 0 && producerEpoch >= 0 && baseSequence >= 0) {
    return undefined;
  }
  return corrupt('the producer ID, producer epoch or base sequence of the record batch is out of range', {
    producer_id: producerId,
    producer_epoch: producerEpoch,
    base_sequence: baseSequence,
  });
}

function checkCounts(header: BatchHeader, limits: RecordBatchLimits): RecordBatchRejection | undefined {
  const { recordCount, lastOffsetDelta } = header;
  if (recordCount < 1) return corrupt('the record batch has no records', { record_count: recordCount });
  if (lastOffsetDelta !== recordCount - 1) {
    return corrupt('the last offset delta of the record batch does not match its record count', {
      last_offset_delta: lastOffsetDelta,
      record_count: recordCount,
    });
  }
  if (recordCount > limits.recordsMax) {
    return reject('RECORD_BATCH_TOO_LARGE', 'the record batch exceeds the maximum record count', {
      record_count: recordCount,
      limit_records: limits.recordsMax,
    });
  }
  return undefined;
}

function checkTimestamps(header: BatchHeader): RecordBatchRejection | undefined {
  const { baseTimestampMs, maxTimestampMs } = header;
  if (isTimestamp(baseTimestampMs) && isTimestamp(maxTimestampMs)) return undefined;
  return corrupt('a timestamp of the record batch is out of range', {
    base_timestamp_ms: baseTimestampMs,
    max_timestamp_ms: maxTimestampMs,
  });
}

/**
 * Validates the records of a batch against `header`. The bytes of `records` from `start` to the end must contain
 * exactly the declared records.
 */
export function validateRecords(
  records: Uint8Array,
  header: BatchHeader,
  start = 0,
  needsKeys = false,
  timestamps?: RecordBatchLimits['timestamps'],
): ValidatedRecords | RecordBatchRejection {
  const { recordCount, baseTimestampMs } = header;
  const keyless: number[] = [];
  const walk = new RecordWalk(records, start);
  let maxTimestampMs = -1;
  let headers = 0;
  for (let nth = 0; nth < recordCount; nth++) {
    try {
      walk.begin();
      headers += walk.headerCount;
      if (headers > HEADERS_MAX) return tooManyHeaders(headers);
      walk.end();
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error;
      return corrupt(`record ${nth} of the batch is malformed: ${error.message}`, {
        record: nth,
        problem: error.message,
      });
    }
    if (walk.offsetDelta !== nth) {
      return corrupt('the offset delta of a record does not match its position in the batch', {
        record: nth,
        offset_delta: walk.offsetDelta,
      });
    }
    if (needsKeys && walk.keySize === NULL_SIZE && keyless.length < KEYLESS_REPORTED_MAX) keyless.push(nth);
    const timestampMs = baseTimestampMs + walk.timestampDeltaMs;
    if (!isTimestamp(timestampMs)) {
      return corrupt('the timestamp of a record is out of range', { record: nth });
    }
    if (timestamps !== undefined && timestampMs !== -1) {
      const { minMs, maxMs } = timestamps;
      if (timestampMs < minMs || timestampMs > maxMs)
        return timestampRejected(nth, timestampMs, minMs, maxMs);
    }
    if (timestampMs > maxTimestampMs) maxTimestampMs = timestampMs;
  }
  if (walk.remainingBytes > 0) {
    return corrupt('the record batch has trailing bytes after its last record', {
      remaining_bytes: walk.remainingBytes,
    });
  }
  if (keyless.length > 0) {
    return corrupt('a compacted topic cannot accept records without a key', {
      keyless_records: keyless.join(),
    });
  }
  return { ok: true, maxTimestampMs };
}

function timestampRejected(
  record: number,
  timestampMs: number,
  minMs: number,
  maxMs: number,
): RecordBatchRejection {
  const config = `message.timestamp.${timestampMs < minMs ? 'before' : 'after'}.max.ms`;
  return corrupt(
    `timestamp ${timestampMs} of record ${record} is outside the range ${minMs} to ${maxMs}, so the batch was not written: correct the timestamp or increase the topic's ${config}`,
    { record, timestamp_ms: timestampMs },
  );
}

function tooManyHeaders(headers: number): RecordBatchRejection {
  return reject('RECORD_BATCH_TOO_LARGE', 'the record batch exceeds the maximum number of record headers', {
    headers,
    limit_headers: HEADERS_MAX,
  });
}

/** Returns whether a timestamp is valid. -1 means no timestamp (Kafka's `RecordBatch.NO_TIMESTAMP`). */
function isTimestamp(timestampMs: number): boolean {
  return Number.isSafeInteger(timestampMs) && timestampMs >= -1;
}

type Details = Readonly<Record<string, number | string>>;

function corrupt(message: string, details: Details): RecordBatchRejection {
  return reject('CORRUPT_RECORD_BATCH', message, details);
}

function unsupported(message: string, details: Details): RecordBatchRejection {
  return reject('UNSUPPORTED_RECORD_BATCH', message, details);
}

function reject(
  reason: RecordBatchRejection['reason'],
  message: string,
  details: Details,
): RecordBatchRejection {
  const metadata = Object.fromEntries(Object.entries(details).map(([name, fact]) => [name, String(fact)]));
  return { ok: false, reason, message, metadata };
}
