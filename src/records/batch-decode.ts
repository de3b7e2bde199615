/** Decodes the records of a Kafka v2 record batch. batch-header.ts and record-walk.ts describe the layout. */

import { BellwetherError } from '../errors/bellwether-error.js';
import {
  BATCH_ATTRIBUTE,
  BATCH_HEADER_BYTES,
  BATCH_MAGIC,
  hasLogAppendTime,
  hasOffsetGaps,
  readBatchHeader,
  type BatchHeader,
} from './batch-header.js';
import { ByteCursor, MalformedBytesError } from './byte-cursor.js';
import type { LogRecordHeader, StoredRecord } from './log-record.js';
import { asOffset, type Offset } from './offset.js';
import { NULL_SIZE, RecordWalk } from './record-walk.js';
import { decodeUtf8 } from './utf8.js';
import { readVarint } from './varint.js';

const NO_HEADERS: readonly LogRecordHeader[] = [];

/**
 * Decodes up to `maxRecords` records of `batch`, starting at `fromOffset` (inclusive). By default, decodes all
 * records. Keys and values are zero-copy views into `batch`.
 *
 * The batch must have passed `validateRecordBatch`, because the checksum is not verified again.
 *
 * @throws BellwetherError CORRUPT_RECORD_BATCH if the batch is malformed.
 * @throws BellwetherError UNSUPPORTED_RECORD_BATCH if the batch is compressed, contains control records or is not
 * in format v2.
 */
export function decodeRecordBatch(
  batch: Uint8Array,
  fromOffset?: Offset,
  maxRecords: number = Number.MAX_SAFE_INTEGER,
): StoredRecord[] {
  const header = readableHeader(batch);
  const firstDelta = Math.max(0, (fromOffset ?? header.baseOffset) - header.baseOffset);
  const isDense = !hasOffsetGaps(header);
  const records: StoredRecord[] = [];
  const walk = new RecordWalk(batch);
  try {
    for (let nth = 0; nth < header.recordCount && records.length < maxRecords; nth++) {
      if (isDense && nth < firstDelta) {
        walk.skip();
        continue;
      }
      walk.next();
      const delta = isDense ? nth : walk.offsetDelta;
      if (delta < firstDelta) continue;
      records.push(recordAt(batch, walk, header, asOffset(header.baseOffset + delta)));
    }
  } catch (error) {
    if (error instanceof MalformedBytesError) throw corrupt(error.message);
    throw error;
  }
  return records;
}

function readableHeader(batch: Uint8Array): BatchHeader {
  if (batch.length < BATCH_HEADER_BYTES) throw corrupt('it is shorter than its header');
  const header = readBatchHeader(batch);
  if (header.magic !== BATCH_MAGIC || header.compression !== 0 || isControl(header)) {
    throw new BellwetherError(
      'UNSUPPORTED_RECORD_BATCH',
      'cannot decode a record batch that is compressed, contains control records or is not in format v2',
      { metadata: { magic: String(header.magic), attributes: String(header.attributes) } },
    );
  }
  if (header.sizeBytes !== batch.length) throw corrupt('its length field does not match its size');
  if (!Number.isSafeInteger(header.baseOffset + header.lastOffsetDelta + 1) || header.baseOffset < 0) {
    throw corrupt('its base offset is out of range');
  }
  return header;
}

function isControl(header: BatchHeader): boolean {
  return (header.attributes & BATCH_ATTRIBUTE.CONTROL) !== 0;
}

/** Returns the record at the current position of `walk`. */
function recordAt(batch: Uint8Array, walk: RecordWalk, header: BatchHeader, offset: Offset): StoredRecord {
  return {
    offset,
    key: nullable(batch, walk.keyStart, walk.keySize),
    value: nullable(batch, walk.valueStart, walk.valueSize),
    headers: walk.headerCount === 0 ? NO_HEADERS : headersAt(batch, walk),
    timestampMs: hasLogAppendTime(header)
      ? header.maxTimestampMs
      : header.baseTimestampMs + walk.timestampDeltaMs,
  };
}

function headersAt(batch: Uint8Array, walk: RecordWalk): LogRecordHeader[] {
  const cursor = new ByteCursor(batch, walk.headersStart);
  const headers: LogRecordHeader[] = [];
  for (let nth = 0; nth < walk.headerCount; nth++) {
    const key = decodeUtf8(cursor.take(readVarint(cursor)));
    const valueSize = readVarint(cursor);
    headers.push({ key, value: valueSize === NULL_SIZE ? undefined : cursor.take(valueSize) });
  }
  return headers;
}

function nullable(batch: Uint8Array, start: number, sizeBytes: number): Uint8Array | undefined {
  return sizeBytes === NULL_SIZE ? undefined : batch.subarray(start, start + sizeBytes);
}

function corrupt(problem: string): BellwetherError {
  return new BellwetherError('CORRUPT_RECORD_BATCH', `the record batch is corrupt: ${problem}`, {
    metadata: { problem },
  });
}
