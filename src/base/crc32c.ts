/**
 * CRC-32C (Castagnoli), the checksum of Kafka record batches. The default implementation uses lookup tables. Call
 * `setCrc32cImplementation` to install a faster implementation.
 */
import { invariant } from './invariant.js';

/** The polynomial 0x1EDC6F41 with its bits reversed (RFC 3720, section 12.1). */
const POLYNOMIAL = 0x82f63b78;

const BYTE_VALUES = 256;
const SLICES = 8;

/**
 * Lookup tables for the slicing-by-8 algorithm, which processes eight bytes per step (Kounavis and Berry, "A
 * Systematic Approach to Building High Performance, Software-based, CRC Generators", ISCC 2005). Entry `256 * k +
 * byte` is the contribution of `byte` to the checksum when k more bytes follow it.
 */
const TABLE = makeTable();

/**
 * Minimum input size for the native implementation. For smaller inputs, the call overhead exceeds the cost of the
 * table lookups.
 */
const NATIVE_BYTES_MIN = 256;

/** Standard test input from the CRC catalogue. Its checksum is `CHECK_VALUE`. */
const CHECK_INPUT = Uint8Array.from('123456789', (digit) => digit.charCodeAt(0));
const CHECK_VALUE = 0xe3069283;

let computeFast: ((bytes: Uint8Array) => number) | undefined;

/**
 * Installs `compute` as the CRC-32C implementation for large inputs, after verifying it against the standard check
 * value. Pass undefined to use only the lookup tables.
 */
export function setCrc32cImplementation(compute: ((bytes: Uint8Array) => number) | undefined): void {
  const isRight = compute === undefined || compute(CHECK_INPUT) === CHECK_VALUE;
  invariant(isRight, 'a CRC-32C implementation must return the standard check value');
  computeFast = compute;
}

/**
 * Returns the CRC-32C of `bytes` from `start` (inclusive) to `end` (exclusive) as an unsigned 32-bit integer. The
 * range defaults to the whole array.
 */
export function crc32c(bytes: Uint8Array, start = 0, end = bytes.length): number {
  if (computeFast !== undefined && end - start >= NATIVE_BYTES_MIN) {
    return computeFast(bytes.subarray(start, end));
  }
  return computeByTables(bytes, start, end);
}

function computeByTables(bytes: Uint8Array, start: number, end: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let crc = -1;
  let position = start;
  // `?? 0` only satisfies the type checker. Every index is within the table.
  for (; position + SLICES <= end; position += SLICES) {
    const low = crc ^ view.getInt32(position, true);
    const high = view.getInt32(position + 4, true);
    crc =
      (TABLE[1792 + (low & 0xff)] ?? 0) ^
      (TABLE[1536 + ((low >>> 8) & 0xff)] ?? 0) ^
      (TABLE[1280 + ((low >>> 16) & 0xff)] ?? 0) ^
      (TABLE[1024 + (low >>> 24)] ?? 0) ^
      (TABLE[768 + (high & 0xff)] ?? 0) ^
      (TABLE[512 + ((high >>> 8) & 0xff)] ?? 0) ^
      (TABLE[256 + ((high >>> 16) & 0xff)] ?? 0) ^
      (TABLE[high >>> 24] ?? 0);
  }
  for (; position < end; position++) {
    crc = (crc >>> 8) ^ (TABLE[(crc ^ view.getUint8(position)) & 0xff] ?? 0);
  }
  return ~crc >>> 0;
}

function makeTable(): Int32Array {
  const table = new Int32Array(BYTE_VALUES * SLICES);
  for (let byte = 0; byte < BYTE_VALUES; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
    table[byte] = crc;
  }
  for (let at = BYTE_VALUES; at < table.length; at++) {
    const crc = table[at - BYTE_VALUES] ?? 0;
    table[at] = (crc >>> 8) ^ (table[crc & 0xff] ?? 0);
  }
  return table;
}
