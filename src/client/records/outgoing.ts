/** What a caller hands to a producer, checked and as the batch takes it. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { recordBodySize } from '../../records/batch-encode.js';
import { BATCH_HEADER_BYTES } from '../../records/batch-header.js';
import type { LogRecord, LogRecordHeader } from '../../records/log-record.js';
import { varintSize } from '../../records/varint.js';
import { fromServiceError } from '../../wire/status.js';
import { checkNames, isObject, shown } from '../base/checked-option.js';
import type { ProducerRecord } from '../types/types-records.js';
import { BATCH_BYTES_MAX } from '../../base/limits.js';

/** Memory of a record, in bytes, up to which its batch need not be computed: headers aside it fits for certain. */
const SURE_BYTES_MAX = BATCH_BYTES_MAX - 128;

/** What a record takes beside its payloads, in bytes: lengths, deltas, and the objects that stand for it. */
const RECORD_OVERHEAD_BYTES = 32;

const FIELDS = { key: true, value: true, headers: true, timestampMs: true, partition: true } as const;

const NO_HEADERS: LogRecord['headers'] = [];

/**
 * Text becomes UTF-8 and null undefined. `nowMs` is for records without a timestamp. JavaScript would make zero bytes of
 * anything else that is copied as bytes, so nothing else gets through.
 *
 * @throws BellwetherError INVALID_REQUEST that names the field
 */
export function toLogRecord(record: ProducerRecord, nowMs?: number): LogRecord {
  if (!isObject(record)) throw invalid('record', 'must be { key, value, headers, timestampMs }', record);
  // A value whose name is misspelt would be a tombstone.
  if (record.value === undefined) checkNames('a record', record, FIELDS);
  const { timestampMs = nowMs ?? Date.now() } = record;
  if (!Number.isSafeInteger(timestampMs) || timestampMs < 0) {
    throw invalid('timestampMs', 'must be a whole number from 0', timestampMs);
  }
  const key = bytesOf('key', record.key);
  return { key, value: bytesOf('value', record.value), headers: headersOf(record.headers), timestampMs };
}

/**
 * Takes records that are sent together, all before the first of them is sent.
 *
 * @throws BellwetherError as `toLogRecord` and `memoryOf`; `metadata.record` is the number of the record, from 0
 */
export function toLogRecords(records: readonly ProducerRecord[]): LogRecord[] {
  return records.map((record, index) => {
    try {
      const logRecord = toLogRecord(record);
      memoryOf(logRecord);
      return logRecord;
    } catch (error) {
      if (!(error instanceof BellwetherError)) throw error;
      const metadata = { ...error.metadata, record: String(index) };
      throw new BellwetherError(error.reason, `records[${index}]: ${error.message}; none was sent`, {
        metadata,
      });
    }
  });
}

/** A record that is about to be sent, or why it cannot be. */
export type Outgoing = LogRecord | BellwetherError;

/** As `toLogRecords`, but a record that no topic takes does not hold up the others. */
export function toOutgoing(records: readonly ProducerRecord[]): Outgoing[] {
  return records.map((record) => {
    try {
      return toLogRecord(record);
    } catch (error) {
      return fromServiceError(error);
    }
  });
}

/** Gives the records from `index` on bytes of their own: the caller may write into its buffers while they wait. */
export function copyFrom(records: Outgoing[], index: number): void {
  for (let each = index; each < records.length; each += 1) {
    const record = records[each];
    if (record !== undefined && !(record instanceof BellwetherError)) records[each] = ownCopy(record);
  }
}

/** The same record with bytes of its own. */
export function ownCopy({ key, value, headers, timestampMs }: LogRecord): LogRecord {
  const own = (bytes: Uint8Array | undefined) => (bytes === undefined ? undefined : Buffer.from(bytes));
  const ownHeaders = headers.map((header) => ({ key: header.key, value: own(header.value) }));
  return { key: own(key), value: own(value), headers: ownHeaders, timestampMs };
}

/** Memory that a record takes until it is acknowledged, in bytes; about. */
export function memoryOf(record: LogRecord): number {
  const { key, value, headers } = record;
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
  if (bytes > SURE_BYTES_MAX) checkFitsBatch(record);
  return bytes;
}

/** @throws BellwetherError RECORD_BATCH_TOO_LARGE */
function checkFitsBatch(record: LogRecord): void {
  const bodyBytes = recordBodySize(record, 0, 0);
  const sizeBytes = BATCH_HEADER_BYTES + varintSize(bodyBytes) + bodyBytes;
  if (sizeBytes <= BATCH_BYTES_MAX) return;
  const message = `the record alone makes a batch of ${sizeBytes} bytes, at most ${BATCH_BYTES_MAX}`;
  const metadata = { size_bytes: String(sizeBytes), limit_bytes: String(BATCH_BYTES_MAX) };
  throw new BellwetherError('RECORD_BATCH_TOO_LARGE', message, { metadata });
}

function headersOf(headers: ProducerRecord['headers']): LogRecord['headers'] {
  if (headers === undefined) return NO_HEADERS;
  const list: unknown = headers;
  if (Array.isArray(list)) return list.map(headerOf);
  if (!isObject(list) || !isPlain(list))
    throw invalid('headers', 'must be { key: value }, or an array of { key, value }', list);
  return Object.entries(list).map(([key, value]) => ({ key, value: bytesOf(`headers.${key}`, value) }));
}

/** False for a Map, say, whose entries are no properties. */
function isPlain(object: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(object);
  return prototype === null || prototype === Object.prototype;
}

function headerOf(header: unknown, index: number): LogRecordHeader {
  const field = `headers[${index}]`;
  if (!isObject(header)) throw invalid(field, 'must be { key, value }', header);
  const { key, value } = header;
  if (typeof key !== 'string') throw invalid(`${field}.key`, 'must be text', key);
  return { key, value: bytesOf(`${field}.value`, value) };
}

function bytesOf(field: string, payload: unknown): Uint8Array | undefined {
  if (payload === undefined || payload instanceof Uint8Array) return payload;
  if (typeof payload === 'string') return Buffer.from(payload);
  if (payload === null) return undefined;
  throw invalid(field, 'must be bytes (Uint8Array), text, null or undefined', payload);
}

/** @throws BellwetherError INVALID_REQUEST unless `partition` is an int32 from 0. */
export function checkedPartition(partition: number): number {
  if ((partition | 0) === partition && partition >= 0) return partition;
  throw invalid('partition', 'must be a whole number from 0', partition);
}

function invalid(field: string, why: string, got: unknown): BellwetherError {
  const message = `a record cannot be sent: ${field} ${why}, got ${shown(got)}`;
  return new BellwetherError('INVALID_REQUEST', message, { metadata: { field } });
}
