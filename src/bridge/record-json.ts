/**
 * Converts between JSON values and record keys and values. A value is stored as the UTF-8 bytes of its JSON source
 * text, and JSON null is stored as a null key or value.
 */
import { RawJson, type Json } from './json-writer.js';

const encoder = new TextEncoder();
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const lenientDecoder = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * Encodes a field's JSON source text as record bytes. Returns undefined (a null key or value) if the field is
 * missing or null.
 */
export function toRecordBytes(source: string | undefined): Uint8Array | undefined {
  return source === undefined || source === 'null' ? undefined : encoder.encode(source);
}

/**
 * Decodes record bytes as JSON. Bytes that are not valid JSON, such as those written by another client, are
 * returned as a UTF-8 string.
 */
export function fromRecordBytes(bytes: Uint8Array | undefined): Json {
  if (bytes === undefined) return null;
  try {
    const source = strictDecoder.decode(bytes);
    JSON.parse(source);
    return new RawJson(source);
  } catch {
    return lenientDecoder.decode(bytes);
  }
}
