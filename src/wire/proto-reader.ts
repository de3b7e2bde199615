/**
 * A minimal protobuf reader for the optimized decoders on hot paths. It is faster than ts-proto, which converts
 * every 64-bit number to a BigInt and a string.
 *
 * The reader supports only the common cases. It sets `needsFallback` if it finds a negative or very large number,
 * an unknown field or truncated input. The caller must then pass the message to the generated ts-proto decoder.
 * This fallback ensures that both decoders always produce the same result.
 */

import { INT32_MAX, TOPIC_NAME_CHARACTERS_MAX } from '../base/limits.js';

/** Maximum supported varint length in bytes, enough for values below 2^49. */
const VARINT_BYTES_MAX = 7;

export class ProtoReader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #needsFallback = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /**
   * Whether the reader has encountered unsupported input. If so, discard the values read and use the generated
   * decoder.
   */
  get needsFallback(): boolean {
    return this.#needsFallback;
  }

  /** Returns whether the position is before `end` and no fallback is needed. */
  isBefore(end: number): boolean {
    return this.#at < end && !this.#needsFallback;
  }

  requestFallback(): void {
    this.#needsFallback = true;
  }

  /** Reads a varint from 0 to 2^49 - 1, such as a tag, a length or an int64. */
  number(): number {
    const bytes = this.#bytes;
    let value = 0;
    let factor = 1;
    for (let count = 0; count < VARINT_BYTES_MAX && this.#at < bytes.length; count++) {
      const byte = bytes[this.#at++] ?? 0;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
      factor *= 0x80;
    }
    this.requestFallback();
    return 0;
  }

  /** Reads a varint from 0 to 2^31 - 1. */
  int32(): number {
    const value = this.number();
    if (value > INT32_MAX) this.requestFallback();
    return value;
  }

  /**
   * Reads the length prefix of a length-delimited field and returns the field's end position. The field must not
   * extend beyond `end`.
   */
  readFieldEnd(end: number): number {
    const length = this.number();
    if (this.#at + length > end) this.requestFallback();
    return this.#at + length;
  }

  /** Checks that the last field of a message ended exactly at `end`. If not, sets `needsFallback`. */
  close(end: number): void {
    if (this.#at !== end) this.requestFallback();
  }

  /** Reads a bytes field as a view of the message, not a copy. */
  bytes(end: number): Uint8Array {
    const fieldEnd = this.readFieldEnd(end);
    const start = this.#at;
    if (!this.#needsFallback) this.#at = fieldEnd;
    return this.#bytes.subarray(start, fieldEnd);
  }

  /** Reads an ASCII string of up to 249 bytes. */
  text(end: number): string {
    const fieldEnd = this.readFieldEnd(end);
    if (fieldEnd - this.#at > TOPIC_NAME_CHARACTERS_MAX) this.requestFallback();
    const codes: number[] = [];
    while (!this.#needsFallback && this.#at < fieldEnd) {
      const code = this.#bytes[this.#at++] ?? 0;
      if (code >= 0x80) this.requestFallback();
      codes.push(code);
    }
    return String.fromCharCode(...codes);
  }
}
