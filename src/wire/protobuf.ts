/** Protobuf wire format primitives for the optimized encoders on hot paths. */

import { invariant } from '../base/invariant.js';

/**
 * Returns the encoded size of an unsigned varint up to 2^53 - 1. Unlike the varints in Kafka records, these varints
 * are not zigzag-encoded.
 */
export function varintSize(value: number): number {
  let size = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) size += 1;
  return size;
}

/** Writes a non-negative safe integer as a varint and returns the position after it. */
export function writeVarint(bytes: Uint8Array, start: number, value: number): number {
  invariant(Number.isSafeInteger(value) && value >= 0, 'a varint value must be a non-negative safe integer', {
    value,
  });
  let at = start;
  let rest = value;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest % 0x80) | 0x80;
  bytes[at] = rest;
  return at + 1;
}

/** Returns the encoded size of a varint field with a one-byte tag. proto3 omits a field whose value is zero. */
export function numberFieldSize(value: number): number {
  return value === 0 ? 0 : 1 + varintSize(value);
}

export function writeNumberField(bytes: Uint8Array, at: number, tag: number, value: number): number {
  if (value === 0) return at;
  bytes[at] = tag;
  return writeVarint(bytes, at + 1, value);
}

/** Returns the encoded size of a string field with a one-byte tag. proto3 omits an empty string. */
export function textFieldSize(text: string): number {
  const size = Buffer.byteLength(text);
  return size === 0 ? 0 : 1 + varintSize(size) + size;
}

export function writeTextField(bytes: Buffer, at: number, tag: number, text: string): number {
  if (text === '') return at;
  bytes[at] = tag;
  const start = writeVarint(bytes, at + 1, Buffer.byteLength(text));
  return start + bytes.write(text, start);
}

/** Wraps the bytes in a Buffer without copying, because grpc-js requires a Buffer. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
