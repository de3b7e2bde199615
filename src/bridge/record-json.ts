/**
 * Converts JSON to and from the bytes of a record key or value. A JSON value is stored as its source text in UTF-8.
 * JSON null is stored as a null key or value.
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
 * Decodes record bytes as JSON. If the bytes are not valid JSON, for example because another client wrote them,
 * returns them as a UTF-8 string.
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
