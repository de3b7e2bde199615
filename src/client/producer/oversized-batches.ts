/**
 * Batches that a topic refuses as too large. They are divided: the records go on in smaller batches, in their order and at
 * the places of the sequence that they had, each with a fate of its own. And smaller ones are made for a while.
 */
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { PendingBatch } from './pending-batch.js';

/**
 * How long a limit is believed in milliseconds. What it costs where it still holds is one batch that is refused and
 * divided in this time.
 */
export const LIMIT_BELIEVED_MS = 300_000;

/**
 * How large the batches of one partition may grow: as large as was asked for, and less for a while once the topic has
 * refused one. The topic's limit may be raised meanwhile, and nobody tells a producer: so it tries again.
 */
export class BatchBound {
  readonly #askedBytes: number;
  #bytes: number;
  #believedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(askedBytes: number) {
    this.#askedBytes = askedBytes;
    this.#bytes = askedBytes;
  }

  /** Of a batch that is begun now, in bytes before compression. */
  at(nowMs: number): number {
    if (nowMs >= this.#believedUntilMs) this.#bytes = this.#askedBytes;
    return this.#bytes;
  }

  /** The topic has refused a batch, and would take one of `acceptableBytes`. */
  refused(acceptableBytes: number, nowMs: number): void {
    this.#bytes = Math.min(this.at(nowMs), acceptableBytes);
    this.#believedUntilMs = nowMs + LIMIT_BELIEVED_MS;
  }
}

/** Parts of a compressed batch compress less well than the whole; if that is not enough, they are divided again. */
const COMPRESSION_MARGIN = 0.9;

/** True when parts of `batch` may be accepted: it is certainly not in the log, and has records to divide. */
export function canSplit(batch: PendingBatch, error: BellwetherError): boolean {
  return error.reason === 'RECORD_BATCH_TOO_LARGE' && batch.recordCount > 1 && batch.doubt === undefined;
}

/** False for a refusal made on the way, by something that does not know the topic. */
export function namesLimit(refusal: BellwetherError): boolean {
  return refusal.metadata['limit_bytes'] !== undefined;
}

/**
 * Bytes that a batch like this one may have before compression, so that it is not refused again; always less than it
 * has, so that dividing it comes to an end.
 */
export function acceptableBytes(batch: PendingBatch, refusal: BellwetherError): number {
  const limitBytes = Number(refusal.metadata['limit_bytes'] ?? Number.NaN);
  const { sizeBytes, sentBytes } = batch;
  if (!(limitBytes < sentBytes)) return Math.floor(sizeBytes / 2);
  if (sentBytes === sizeBytes) return limitBytes;
  return Math.floor((limitBytes / sentBytes) * sizeBytes * COMPRESSION_MARGIN);
}
