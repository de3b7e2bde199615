/**
 * Iterates over the records of an uncompressed or decompressed batch without allocating an object per record.
 *
 * Record layout (https://kafka.apache.org/documentation/#record): length varint (bytes after it), attributes int8
 * (unused), timestamp delta varlong, offset delta varint, key size varint, key, value size varint, value, header
 * count varint, then for each header: key size varint, key, value size varint, value. A size of -1 means null. A
 * header key cannot be null.
 */

import { BATCH_HEADER_BYTES } from './batch-header.js';
import { ByteCursor, MalformedBytesError } from './byte-cursor.js';
import { readVarint, readVarlong } from './varint.js';

/** Size that encodes a null key or value. */
export const NULL_SIZE = -1;

/**
 * A cursor over the records of a batch. The cursor's fields describe the most recently read record. Positions are
 * byte offsets into the buffer. All methods throw `MalformedBytesError` if a record is malformed or extends past
 * the end of the buffer.
 */
export class RecordWalk {
  timestampDeltaMs = 0;
  offsetDelta = 0;
  keyStart = 0;
  /** Key size in bytes, or -1 for a null key. `valueSize` uses the same convention. */
  keySize = NULL_SIZE;
  valueStart = 0;
  valueSize = NULL_SIZE;
  headerCount = 0;
  /** Position of the first byte after the header count. */
  headersStart = 0;
  readonly #cursor: ByteCursor;
  #start = 0;
  #sizeBytes = 0;
  #end = 0;

  /** @param start Position of the first record. Defaults to the end of the batch header. */
  constructor(bytes: Uint8Array, start = BATCH_HEADER_BYTES) {
    this.#cursor = new ByteCursor(bytes, start);
  }

  /** Number of bytes remaining after the last record read. */
  get remainingBytes(): number {
    return this.#cursor.remainingBytes;
  }

  /** Reads the next record and validates all of its length fields. */
  next(): void {
    this.begin();
    this.end();
  }

  /** Reads the next record up to its headers. The caller must then call `end`. */
  begin(): void {
    const cursor = this.#cursor;
    this.#start = cursor.position;
    this.#sizeBytes = readVarint(cursor);
    this.#end = cursor.position + this.#sizeBytes;
    cursor.skip(1);
    this.timestampDeltaMs = readVarlong(cursor);
    this.offsetDelta = readVarint(cursor);
    this.keySize = readVarint(cursor);
    this.keyStart = cursor.position;
    skipNullable(cursor, this.keySize);
    this.valueSize = readVarint(cursor);
    this.valueStart = cursor.position;
    skipNullable(cursor, this.valueSize);
    this.headerCount = readVarint(cursor);
    this.headersStart = cursor.position;
    if (this.headerCount < 0) throw new MalformedBytesError('negative header count', cursor.position);
  }

  /** Validates the current record's headers and checks that no bytes remain in the record after the last header. */
  end(): void {
    const cursor = this.#cursor;
    for (let nth = 0; nth < this.headerCount; nth++) {
      cursor.skip(readVarint(cursor));
      skipNullable(cursor, readVarint(cursor));
    }
    // Detects a field length that runs past the end of the record but stays within the batch.
    if (cursor.position !== this.#end) {
      throw new MalformedBytesError(
        `record length ${this.#sizeBytes} does not match its contents`,
        this.#start,
      );
    }
  }

  /** Reads only the timestamp and offset deltas of the next record, and skips the rest without validation. */
  skim(): void {
    const cursor = this.#cursor;
    const end = readVarint(cursor) + cursor.position;
    cursor.skip(1);
    this.timestampDeltaMs = readVarlong(cursor);
    this.offsetDelta = readVarint(cursor);
    cursor.skip(end - cursor.position);
  }

  /** Skips the next record without parsing it. */
  skip(): void {
    this.#cursor.skip(readVarint(this.#cursor));
  }
}

function skipNullable(cursor: ByteCursor, sizeBytes: number): void {
  if (sizeBytes !== NULL_SIZE) cursor.skip(sizeBytes);
}
