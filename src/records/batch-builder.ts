/** Builds a Kafka v2 record batch incrementally. Records are encoded directly into the output buffer. */

import { invariant } from '../base/invariant.js';
import { BATCH_HEADER_BYTES, type BatchProducer, NO_PRODUCER } from './batch-header.js';
import { recordBodySize, stampProducer, writeBatchHeader, writeRecordBody } from './batch-encode.js';
import type { LogRecord } from './log-record.js';
import { varintSize, writeVarint } from './varint.js';

/** Initial buffer size. The buffer grows by `GROWTH_FACTOR` as needed, up to the batch size limit. */
const INITIAL_BYTES = 4096;
const GROWTH_FACTOR = 4;

/** Allocator for batch buffers. */
export interface BatchAllocator {
  /** Returns a buffer of exactly `sizeBytes`. Its contents are unspecified. */
  allocate(sizeBytes: number): Uint8Array;
  /** Returns a buffer to the allocator. The buffer must no longer be in use. */
  free(block: Uint8Array): void;
}

const UNPOOLED_ALLOCATOR: BatchAllocator = {
  allocate: (sizeBytes) => new Uint8Array(sizeBytes),
  free: () => undefined,
};

const EMPTY = new Uint8Array(0);

/** Accumulates records into a batch. Payloads are copied on append, so the caller can reuse its buffers. */
export class BatchBuilder {
  readonly #bytesMax: number;
  readonly #recordsMax: number;
  readonly #allocator: BatchAllocator;
  #bytes: Uint8Array;
  #sizeBytes = BATCH_HEADER_BYTES;
  #recordCount = 0;
  #baseTimestampMs = -1;
  #maxTimestampMs = -1;

  /**
   * The size and record count limits do not apply to the first record, so a single record may exceed `bytesMax`.
   */
  constructor(bytesMax: number, recordsMax: number, allocator = UNPOOLED_ALLOCATOR) {
    this.#bytesMax = bytesMax;
    this.#recordsMax = recordsMax;
    this.#allocator = allocator;
    this.#bytes = allocator.allocate(Math.min(INITIAL_BYTES, bytesMax));
  }

  /** Size of the batch, including the header. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get recordCount(): number {
    return this.#recordCount;
  }

  /** The encoded records without the batch header, for use as compressor input. */
  get body(): Uint8Array {
    return this.#bytes.subarray(BATCH_HEADER_BYTES, this.#sizeBytes);
  }

  /**
   * Appends `record` to the batch. Returns false and leaves the batch unchanged if the record does not fit. The
   * record's timestamp must be at least -1.
   */
  tryAppend(record: LogRecord): boolean {
    const { timestampMs } = record;
    if (this.#recordCount === 0) this.#baseTimestampMs = timestampMs;
    const timestampDeltaMs = timestampMs - this.#baseTimestampMs;
    const bodySize = recordBodySize(record, timestampDeltaMs, this.#recordCount);
    const sizeBytes = this.#sizeBytes + varintSize(bodySize) + bodySize;
    const isFull = sizeBytes > this.#bytesMax || this.#recordCount >= this.#recordsMax;
    if (isFull && this.#recordCount > 0) return false;
    this.#grow(sizeBytes);
    const start = writeVarint(this.#bytes, this.#sizeBytes, bodySize);
    const end = writeRecordBody(this.#bytes, start, record, timestampDeltaMs, this.#recordCount);
    invariant(end === sizeBytes, 'the encoded record size must match the computed size', { end, sizeBytes });
    this.#sizeBytes = sizeBytes;
    this.#recordCount += 1;
    this.#maxTimestampMs = Math.max(this.#maxTimestampMs, timestampMs);
    return true;
  }

  /**
   * Writes the header and returns the batch, with base offset 0. If `compressed` is given, the batch contains the
   * compressed body instead of the uncompressed records.
   *
   * This method can be called again to assign a different producer sequence number. Without `compressed`, each call
   * returns the same buffer.
   */
  finish(
    producer: BatchProducer = NO_PRODUCER,
    compressed?: { readonly compression: number; readonly body: Uint8Array },
  ): Uint8Array {
    invariant(this.#recordCount > 0, 'a record batch must have at least one record');
    const batch =
      compressed === undefined ? this.#bytes.subarray(0, this.#sizeBytes) : withHeaderSpace(compressed.body);
    writeBatchHeader(batch, {
      recordCount: this.#recordCount,
      baseTimestampMs: this.#baseTimestampMs,
      maxTimestampMs: this.#maxTimestampMs,
      attributes: compressed?.compression ?? 0,
    });
    stampProducer(batch, producer);
    return batch;
  }

  /**
   * Returns the buffer to the allocator. The builder and any batch returned by `finish` must not be used
   * afterwards.
   */
  release(): void {
    this.#allocator.free(this.#bytes);
    this.#bytes = EMPTY;
  }

  #grow(sizeBytes: number): void {
    if (sizeBytes <= this.#bytes.length) return;
    let length = this.#bytes.length;
    while (length < sizeBytes && length < this.#bytesMax) length *= GROWTH_FACTOR;
    const larger = this.#allocator.allocate(Math.max(Math.min(length, this.#bytesMax), sizeBytes));
    larger.set(this.#bytes.subarray(0, this.#sizeBytes));
    this.#allocator.free(this.#bytes);
    this.#bytes = larger;
  }
}

function withHeaderSpace(body: Uint8Array): Uint8Array {
  const batch = new Uint8Array(BATCH_HEADER_BYTES + body.length);
  batch.set(body, BATCH_HEADER_BYTES);
  return batch;
}
