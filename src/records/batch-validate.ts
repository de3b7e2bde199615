/** Decides whether bytes from a producer are a record batch that a broker can append. Pure. */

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

/** None, gzip, snappy, LZ4 and zstd, as Kafka numbers them. */
const CODEC_MAX = 4;

/**
 * Headers of all records of a batch: as many as 1 MiB can hold. Compressed ones could be so many more that a look at each
 * would hold up the broker.
 */
const HEADERS_MAX = 2 ** 19;

/** Records that a refusal names. */
const NAMED_MAX = 1_000;

/** What one batch may be at most. */
export interface RecordBatchLimits {
  /** Whole batch, header included. */
  readonly batchBytesMax: number;
  readonly recordsMax: number;
  /** Whether each record must have a key, as where only the last one of each key is to stay. */
  readonly needsKeys?: boolean | undefined;
}

/** A refusal; the reasons are rows of the error table, `metadata` has every dynamic part of `message`. */
export interface RecordBatchRefusal {
  readonly ok: false;
  readonly reason: 'CORRUPT_RECORD_BATCH' | 'UNSUPPORTED_RECORD_BATCH' | 'RECORD_BATCH_TOO_LARGE';
  readonly message: string;
  readonly metadata: Record<string, string>;
}

/** What the records themselves say. */
export interface RecordsVerdict {
  readonly ok: true;
  /** The greatest of the records' own timestamps; -1 for none. The header may say something else. */
  readonly maxTimestampMs: number;
}

export interface AcceptedBatch extends RecordsVerdict, Pick<RecordBatchLimits, 'needsKeys'> {
  readonly header: BatchHeader;
}

export type RecordBatchVerdict = AcceptedBatch | RecordBatchRefusal;

/**
 * Accepts exactly one whole Kafka v2 batch without transaction or control records: sizes,
 * checksum, counts, producer and every record are checked. Base offset and leader epoch are not: the leader
 * overwrites them. Allocates nothing for each record.
 *
 * Compressed records are not seen here, but by `validateRecords` once they are decompressed.
 */
export function validateRecordBatch(batch: Uint8Array, limits: RecordBatchLimits): RecordBatchVerdict {
  if (batch.length > limits.batchBytesMax) {
    return refuse('RECORD_BATCH_TOO_LARGE', 'the record batch has more bytes than allowed', {
      size_bytes: batch.length,
      limit_bytes: limits.batchBytesMax,
    });
  }
  if (batch.length < BATCH_HEADER_BYTES) {
    return corrupt('the record batch is shorter than its header', { size_bytes: batch.length });
  }
  const header = readBatchHeader(batch);
  const refusal =
    refuseEnvelope(batch, header) ??
    refuseFeatures(header.attributes) ??
    refuseProducer(header) ??
    refuseCounts(header, limits) ??
    refuseTimestamps(header);
  if (refusal !== undefined) return refusal;
  const { needsKeys } = limits;
  if (header.compression !== 0) {
    // As far as the header tells: the first record has the base timestamp.
    const maxTimestampMs = Math.max(header.baseTimestampMs, header.maxTimestampMs);
    return { ok: true, header, needsKeys, maxTimestampMs };
  }
  const verdict = validateRecords(batch, header, BATCH_HEADER_BYTES, needsKeys);
  return verdict.ok ? { ok: true, header, needsKeys, maxTimestampMs: verdict.maxTimestampMs } : verdict;
}

/** Magic first: before it is known to be 2, no other field is known to be where we read it. */
function refuseEnvelope(batch: Uint8Array, header: BatchHeader): RecordBatchRefusal | undefined {
  if (header.magic !== BATCH_MAGIC) {
    return unsupported('the record batch is not of format version (magic) 2', { magic: header.magic });
  }
  if (header.sizeBytes !== batch.length) {
    return corrupt('the length field of the record batch does not match its size', {
      length_field_size_bytes: header.sizeBytes,
      size_bytes: batch.length,
    });
  }
  const crc = crc32c(batch, BATCH_CRC_START);
  if (header.crc !== crc) {
    return corrupt('the checksum of the record batch is wrong', { crc_field: header.crc, crc });
  }
  return undefined;
}

/** Refuses a batch whose attributes say that it has what no broker of this release serves. */
export function refuseFeatures(attributes: number): RecordBatchRefusal | undefined {
  const compression = attributes & BATCH_ATTRIBUTE.COMPRESSION_MASK;
  if (compression > CODEC_MAX) {
    return unsupported('the record batch is compressed with a codec that is not served', { compression });
  }
  if ((attributes & BATCH_ATTRIBUTE.TRANSACTIONAL) !== 0) {
    return unsupported('the record batch is part of a transaction', { attributes });
  }
  if ((attributes & BATCH_ATTRIBUTE.CONTROL) !== 0) {
    return unsupported('the record batch holds control records', { attributes });
  }
  if ((attributes & ~(BATCH_ATTRIBUTE.LOG_APPEND_TIME | BATCH_ATTRIBUTE.COMPRESSION_MASK)) !== 0) {
    return unsupported('the record batch has a delete horizon or unknown attributes', { attributes });
  }
  return undefined;
}

/** Without a producer id, -1, the epoch and the sequence mean nothing, as in Kafka. */
function refuseProducer(header: BatchHeader): RecordBatchRefusal | undefined {
  const { producerId, producerEpoch, baseSequence } = header;
  if (producerId === -1) return undefined;
  if (Number.isSafeInteger(producerId) && producerId >= 0 && producerEpoch >= 0 && baseSequence >= 0) {
    return undefined;
  }
  return corrupt('producer id, producer epoch or base sequence of the record batch is out of range', {
    producer_id: producerId,
    producer_epoch: producerEpoch,
    base_sequence: baseSequence,
  });
}

function refuseCounts(header: BatchHeader, limits: RecordBatchLimits): RecordBatchRefusal | undefined {
  const { recordCount, lastOffsetDelta } = header;
  if (recordCount < 1) return corrupt('the record batch has no records', { record_count: recordCount });
  if (lastOffsetDelta !== recordCount - 1) {
    return corrupt('the last offset delta of the record batch does not match its record count', {
      last_offset_delta: lastOffsetDelta,
      record_count: recordCount,
    });
  }
  if (recordCount > limits.recordsMax) {
    return refuse('RECORD_BATCH_TOO_LARGE', 'the record batch has more records than allowed', {
      record_count: recordCount,
      limit_records: limits.recordsMax,
    });
  }
  return undefined;
}

function refuseTimestamps(header: BatchHeader): RecordBatchRefusal | undefined {
  const { baseTimestampMs, maxTimestampMs } = header;
  if (isTimestamp(baseTimestampMs) && isTimestamp(maxTimestampMs)) return undefined;
  return corrupt('a timestamp of the record batch is out of range', {
    base_timestamp_ms: baseTimestampMs,
    max_timestamp_ms: maxTimestampMs,
  });
}

/** Checks that `records`, from byte `start` on, are those of which `header` tells, and nothing else. */
export function validateRecords(
  records: Uint8Array,
  header: BatchHeader,
  start = 0,
  needsKeys = false,
): RecordsVerdict | RecordBatchRefusal {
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
      return corrupt('the offset delta of a record does not match its position', {
        record: nth,
        offset_delta: walk.offsetDelta,
      });
    }
    if (needsKeys && walk.keySize === NULL_SIZE && keyless.length < NAMED_MAX) keyless.push(nth);
    const timestampMs = baseTimestampMs + walk.timestampDeltaMs;
    if (!isTimestamp(timestampMs)) {
      return corrupt('the timestamp of a record is out of range', { record: nth });
    }
    if (timestampMs > maxTimestampMs) maxTimestampMs = timestampMs;
  }
  if (walk.remainingBytes > 0) {
    return corrupt('bytes follow the last record of the batch', { remaining_bytes: walk.remainingBytes });
  }
  if (keyless.length > 0) {
    return corrupt('records of the batch have no key, and the topic keeps the last one of each key', {
      keyless_records: keyless.join(),
    });
  }
  return { ok: true, maxTimestampMs };
}

function tooManyHeaders(headers: number): RecordBatchRefusal {
  return refuse('RECORD_BATCH_TOO_LARGE', 'the records of the batch have more headers than allowed', {
    headers,
    limit_headers: HEADERS_MAX,
  });
}

/** -1 is "none" (Kafka's RecordBatch.NO_TIMESTAMP). */
function isTimestamp(timestampMs: number): boolean {
  return Number.isSafeInteger(timestampMs) && timestampMs >= -1;
}

type Facts = Readonly<Record<string, number | string>>;

function corrupt(message: string, facts: Facts): RecordBatchRefusal {
  return refuse('CORRUPT_RECORD_BATCH', message, facts);
}

function unsupported(message: string, facts: Facts): RecordBatchRefusal {
  return refuse('UNSUPPORTED_RECORD_BATCH', message, facts);
}

function refuse(reason: RecordBatchRefusal['reason'], message: string, facts: Facts): RecordBatchRefusal {
  const metadata = Object.fromEntries(Object.entries(facts).map(([name, fact]) => [name, String(fact)]));
  return { ok: false, reason, message, metadata };
}
