/**
 * The varint (32-bit) and varlong (64-bit) types of Kafka's record format. They use protobuf's zigzag encoding:
 * seven bits per byte, least significant first, with the high bit set on every byte except the last.
 *
 * Zigzag encoding stores the sign in the lowest bit. This module calls the remaining bits the magnitude: n for n >=
 * 0, and -n - 1 for n < 0. Handling sign and magnitude separately keeps values up to 2^53 exact without bigint.
 */

import { invariant } from '../base/invariant.js';
import { MalformedBytesError, type ByteCursor } from './byte-cursor.js';
import { INT32_MAX } from '../base/limits.js';

/**
 * Maximum size of a varlong that holds a safe integer. The first byte carries 6 bits of magnitude and each later
 * byte carries 7.
 */
const VARLONG_BYTES_MAX = 8;

const INT32_MIN = -2_147_483_648;

/**
 * Returns the number of bytes (1 to 8) needed to encode a safe integer as a varlong. A varint of the same value has
 * the same size.
 */
export function varlongSize(value: number): number {
  let magnitude = value < 0 ? -value - 1 : value;
  let sizeBytes = 1;
  for (magnitude = Math.floor(magnitude / 64); magnitude > 0; magnitude = Math.floor(magnitude / 128)) {
    sizeBytes++;
  }
  return sizeBytes;
}

/** Returns the number of bytes (1 to 5) needed to encode an int32 as a varint. */
export function varintSize(value: number): number {
  const zigzag = ((value << 1) ^ (value >> 31)) >>> 0;
  return zigzag < 0x80 ? 1 : zigzag < 0x4000 ? 2 : zigzag < 0x20_0000 ? 3 : zigzag < 0x1000_0000 ? 4 : 5;
}

/** Writes a safe integer as a varlong at `position` and returns the next write position. */
export function writeVarlong(bytes: Uint8Array, position: number, value: number): number {
  invariant(Number.isSafeInteger(value), 'varlong out of range', { value });
  const sign = value < 0 ? 1 : 0;
  const magnitude = sign === 1 ? -value - 1 : value;
  let next = position;
  let low = ((magnitude % 64) << 1) | sign;
  let rest = Math.floor(magnitude / 64);
  while (rest > 0) {
    bytes[next++] = low | 0x80;
    low = rest % 128;
    rest = Math.floor(rest / 128);
  }
  bytes[next++] = low;
  return next;
}

/** Writes an int32 as a varint at `position` and returns the next write position. */
export function writeVarint(bytes: Uint8Array, position: number, value: number): number {
  invariant((value | 0) === value, 'varint out of range', { value });
  let zigzag = ((value << 1) ^ (value >> 31)) >>> 0;
  let next = position;
  while (zigzag >= 0x80) {
    bytes[next++] = (zigzag & 0x7f) | 0x80;
    zigzag >>>= 7;
  }
  bytes[next++] = zigzag;
  return next;
}

/**
 * Reads a varlong.
 *
 * @throws MalformedBytesError if the input is truncated, the encoding is overlong, or the value is not a safe
 * integer.
 */
export function readVarlong(cursor: ByteCursor): number {
  const start = cursor.position;
  let byte = cursor.readByte();
  const sign = byte & 1;
  let magnitude = (byte & 0x7f) >> 1;
  let scale = 64;
  for (let sizeBytes = 1; byte >= 0x80; sizeBytes++) {
    if (sizeBytes === VARLONG_BYTES_MAX) throw new MalformedBytesError('varlong too long', start);
    byte = cursor.readByte();
    if (byte === 0) throw new MalformedBytesError('overlong varlong', start);
    magnitude += (byte & 0x7f) * scale;
    scale *= 128;
  }
  const value = sign === 1 ? -magnitude - 1 : magnitude;
  if (!Number.isSafeInteger(value)) throw new MalformedBytesError('varlong out of range', start);
  return value;
}

/**
 * Reads a varint.
 *
 * @throws MalformedBytesError if the input is truncated, the encoding is overlong, or the value is not an int32.
 */
export function readVarint(cursor: ByteCursor): number {
  const start = cursor.position;
  const first = cursor.readByte();
  // Fast path: most varints in a record are one byte long.
  if (first < 0x80) return (first >>> 1) ^ -(first & 1);
  cursor.position = start;
  const value = readVarlong(cursor);
  if (value < INT32_MIN || value > INT32_MAX) throw new MalformedBytesError('varint out of range', start);
  return value;
}
