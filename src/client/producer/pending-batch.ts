/** A producer batch for one partition, with a single promise for all of its records. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { LISTED_RECORDS_MAX } from '../../base/limits.js';
import { BatchBuilder, type BatchAllocator } from '../../records/batch-builder.js';
import { decodeRecordBatch } from '../../records/batch-decode.js';
import { BATCH_HEADER_BYTES, type BatchProducer } from '../../records/batch-header.js';
import type { LogRecord } from '../../records/log-record.js';
import { HEADROOM_BYTES } from './batch-memory.js';
import type { Compressor } from '../records/compression.js';
import { partitionName } from '../routing/metadata-cache.js';
import { advanceSequence } from './producer-sequence.js';
import type { PartitionRef } from '../types/base.js';

/** Log position of an acknowledged batch. */
export interface BatchPosition {
  /** Offset of the first record, or -1 if `acks` is 0. */
  readonly baseOffset: number;
  readonly term: number;
}

/** An encoded batch that is ready to send. */
export interface Sendable {
  readonly recordBatch: Uint8Array;
  /**
   * Number of free bytes in front of `recordBatch` in the same buffer. The request encoder can overwrite these
   * bytes.
   */
  readonly headroomBytes: number;
}

/** A producer batch that has not yet been acknowledged or failed. */
export class PendingBatch {
  /** Position of the batch in its partition's send order. */
  serial: number;
  readonly settled: Promise<BatchPosition>;
  readonly createdMs: number;
  readonly deadlineMs: number;
  /** Producer ID, epoch and base sequence. They are assigned on the first send and reused for retries. */
  producer: BatchProducer | undefined;
  /** First error with outcome UNKNOWN. If set, the batch may already be in the log. */
  unknownOutcomeError: BellwetherError | undefined;
  /** Most recent error from an attempt that did not append the batch. */
  rejection: BellwetherError | undefined;
  isSettled = false;
  /** Smaller batches that replace this batch after a split. Set before `settled` resolves. */
  parts: readonly PendingBatch[] | undefined;
  #sends = 0;
  readonly #memory: BatchAllocator;
  readonly #builder: BatchBuilder;
  #compressed: { readonly compression: number; readonly body: Uint8Array } | undefined;
  #compressing: Promise<void> | undefined;
  #resolve: (position: BatchPosition) => void = () => undefined;
  #reject: (error: BellwetherError) => void = () => undefined;

  constructor(
    serial: number,
    bytesMax: number,
    memory: BatchAllocator,
    createdMs: number,
    deadlineMs: number,
  ) {
    this.serial = serial;
    this.createdMs = createdMs;
    this.deadlineMs = deadlineMs;
    this.#memory = memory;
    this.#builder = new BatchBuilder(bytesMax, LISTED_RECORDS_MAX, memory);
    this.settled = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    // Prevent an unhandled rejection. Callers receive the error through promises derived from `settled`.
    this.settled.catch(() => undefined);
  }

  /** Batch size in bytes before compression. */
  get sizeBytes(): number {
    return this.#builder.sizeBytes;
  }

  /** Batch size in bytes on the wire, after any compression. */
  get sentBytes(): number {
    const compressed = this.#compressed;
    return compressed === undefined ? this.sizeBytes : BATCH_HEADER_BYTES + compressed.body.length;
  }

  get recordCount(): number {
    return this.#builder.recordCount;
  }

  tryAppend(record: LogRecord): boolean {
    return this.#builder.tryAppend(record);
  }

  /**
   * Starts compressing the batch, at most once. Returns undefined if no compression is pending. The returned
   * promise never rejects.
   */
  prepare(compressor: Compressor | undefined): Promise<void> | undefined {
    if (compressor === undefined || this.#compressed !== undefined) return undefined;
    this.#compressing ??= compressor(this.#builder.body).then(
      (compressed) => {
        this.#compressed = compressed;
      },
      () => {
        // If compression fails, for example for lack of memory, send the batch uncompressed.
        this.#compressed = { compression: 0, body: this.#builder.body };
      },
    );
    return this.#compressing;
  }

  /** Encodes the batch for one send attempt, with the current `producer` fields in its header. */
  take(): Sendable {
    this.#sends += 1;
    const isFirst = this.#sends === 1 && this.#compressed === undefined;
    const recordBatch = this.#builder.finish(this.producer, this.#compressed);
    return { recordBatch, headroomBytes: isFirst ? HEADROOM_BYTES : 0 };
  }

  /**
   * Splits the batch into parts of at most `bytesMax` bytes before compression. A record that exceeds `bytesMax`
   * gets its own part. The parts inherit this batch's queue position and sequence numbers. This batch settles when
   * all parts have settled.
   */
  split(bytesMax: number): readonly PendingBatch[] {
    const parts: PendingBatch[] = [];
    let before = 0;
    for (const record of decodeRecordBatch(this.#builder.finish())) {
      const last = parts.at(-1);
      if (last?.tryAppend(record) === true) continue;
      before += last?.recordCount ?? 0;
      const part = new PendingBatch(this.serial, bytesMax, this.#memory, this.createdMs, this.deadlineMs);
      if (this.producer !== undefined) part.producer = advanceSequence(this.producer, before);
      part.tryAppend(record);
      parts.push(part);
    }
    this.parts = parts;
    void Promise.allSettled(parts.map(({ settled }) => settled)).then(() =>
      this.resolve({ baseOffset: -1, term: 0 }),
    );
    return parts;
  }

  /** Completes the batch after the broker has acknowledged it. */
  resolve(position: BatchPosition): void {
    this.isSettled = true;
    // Do not reuse the buffer of a retried batch, because the stream of an earlier attempt may still be reading it.
    if (this.#sends === 1) this.#builder.release();
    this.#resolve(position);
  }

  reject(error: BellwetherError): void {
    this.isSettled = true;
    this.#reject(error);
  }
}

/**
 * Creates the error for a batch that expired before it was sent.
 *
 * @param ahead Most recent error of an earlier batch in the same partition, if any.
 */
export function sendTimeout(ref: PartitionRef, ahead: BellwetherError | undefined): BellwetherError {
  const late = `records for ${partitionName(ref)} were not sent before the delivery timeout`;
  const why = ahead === undefined ? '' : `; earlier records failed with ${ahead.reason}: ${ahead.message}`;
  return new BellwetherError('SEND_TIMEOUT', late + why, {
    metadata: { topic: ref.topic, partition: String(ref.partition) },
    cause: ahead,
  });
}

/**
 * Selects the error to report for a failed batch. `last` is the most recent error. An earlier error with outcome
 * UNKNOWN takes precedence over `last`.
 */
export function finalError(
  { unknownOutcomeError, rejection }: PendingBatch,
  last: BellwetherError,
): BellwetherError {
  if (unknownOutcomeError !== undefined && unknownOutcomeError !== last) {
    return new BellwetherError(
      unknownOutcomeError.reason,
      `${unknownOutcomeError.message}; the last error was ${last.reason}: ${last.message}`,
      {
        metadata: unknownOutcomeError.metadata,
        leaderHint: last.leaderHint ?? unknownOutcomeError.leaderHint,
        cause: last,
      },
    );
  }
  // Prefer the error that delayed the batch, because it is more informative than the timeout.
  return last.reason === 'SEND_TIMEOUT' ? (rejection ?? last) : last;
}
