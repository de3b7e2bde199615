import { crc32 as zlibCrc32 } from 'node:zlib';
import { nativeCrc } from '../../base/native-crc.js';

/** Fewer bytes take zlib less time than the call of the package takes. */
const NATIVE_BYTES_MIN = 1_024;

const native = nativeCrc();

/** CRC-32 (that of zlib) of `bytes`, behind what gave `before`. */
export function crc32(bytes: Uint8Array | string, before = 0): number {
  if (native === undefined || typeof bytes === 'string' || bytes.length < NATIVE_BYTES_MIN)
    return zlibCrc32(bytes, before);
  return native.crc32(bytes, before);
}

const POLYNOMIAL = 0xedb88320;
const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (POLYNOMIAL & -(crc & 1));
  return crc;
});

/** The same for the few bytes of a header or a sample, where a view and a call of zlib take longer than the sum. */
export function shortCrc32(bytes: Uint8Array, start: number, end: number, before: number): number {
  let crc = ~before;
  for (let at = start; at < end; at++) crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[at] ?? 0)) & 0xff] ?? 0);
  return ~crc >>> 0;
}
