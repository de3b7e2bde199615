/** JSON encoding of record data for the console page: text if the data is valid UTF-8, otherwise hexadecimal. */

import { isUtf8 } from 'node:buffer';
import type { ConsumedRecord, FetchResult, Payload, ProducerRecord } from '../client/index.js';
import { BellwetherError } from '../errors/bellwether-error.js';

/** Maximum number of bytes of each key, value and header value sent to the page. Longer data is truncated. */
export const ENCODED_BYTES_MAX = 65_536;

export interface EncodedBytes {
  readonly text?: string;
  readonly hex?: string;
  /** Full size in bytes. Set only if the data was truncated. */
  readonly bytes?: number;
}

export function encodeBytes(bytes: Uint8Array | undefined): EncodedBytes | null {
  if (bytes === undefined) return null;
  const prefix = bytes.subarray(0, ENCODED_BYTES_MAX);
  const whole = bytes.length > prefix.length ? { bytes: bytes.length } : {};
  if (!isUtf8(bytes)) return { hex: Buffer.from(prefix).toString('hex'), ...whole };
  // If truncation split a multi-byte character, decoding in streaming mode drops the incomplete character.
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(prefix, { stream: true });
  return { text, ...whole };
}

export function encodeFetchResult({ records, ...rest }: FetchResult) {
  return { ...rest, records: records.map(encodeRecord) };
}

function encodeRecord({ offset, key, value, headers, timestampMs }: ConsumedRecord) {
  return {
    offset,
    timestampMs,
    key: encodeBytes(key),
    value: encodeBytes(value),
    headers: headers.map((header) => ({ key: header.key, value: encodeBytes(header.value) })),
  };
}

/**
 * Converts records sent by the browser to the SDK's format. Input that is not an array of objects is returned
 * unchanged, and the SDK then rejects it.
 */
export function decodeRecords(records: unknown): unknown {
  return Array.isArray(records) ? records.map(decodeRecord) : records;
}

function decodeRecord(record: unknown): unknown {
  if (!isObject(record)) return record;
  const { key, value, headers, ...rest } = record;
  return {
    ...rest,
    key: payloadOf('key', key),
    value: payloadOf('value', value),
    headers: Array.isArray(headers) ? headers.map(decodeHeader) : headers,
  } satisfies Partial<Record<keyof ProducerRecord, unknown>>;
}

function decodeHeader(header: unknown): unknown {
  return isObject(header) ? { ...header, value: payloadOf('headers.value', header['value']) } : header;
}

function payloadOf(field: string, encoded: unknown): Payload | undefined {
  if (encoded === null || encoded === undefined) return undefined;
  const { text, hex, bytes }: Readonly<Record<string, unknown>> = isObject(encoded) ? encoded : {};
  if (bytes !== undefined) throw invalid(field, 'is truncated and cannot be produced');
  if (typeof text === 'string' && hex === undefined) return text;
  if (typeof hex === 'string' && text === undefined && /^([0-9a-f]{2})*$/i.test(hex)) {
    return Buffer.from(hex, 'hex');
  }
  throw invalid(field, 'must be {"text": "..."}, {"hex": "..."} or null');
}

function invalid(field: string, problem: string): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', `${field} ${problem}`, { metadata: { field } });
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
