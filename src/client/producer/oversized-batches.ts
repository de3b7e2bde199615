/**
 * Handles batches that a broker rejects as too large. The producer splits the rejected batch and temporarily lowers
 * its batch size limit. The smaller batches keep the original record order and sequence numbers. Each smaller batch
 * succeeds or fails independently.
 */
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { PendingBatch } from './pending-batch.js';

/**
 * Time to live of a lowered batch size limit, in milliseconds. After it expires, the producer tries the configured
 * size again. If the topic's limit is unchanged, one batch per interval is rejected and split.
 */
export const LEARNED_LIMIT_TTL_MS = 300_000;

/**
 * Batch size limit of one partition. The limit is normally the configured batch size. It is lowered after the
 * broker rejects a batch as too large. The lowered limit expires, because producers are not notified when a topic's
 * limit is raised.
 */
export class BatchSizeLimit {
  readonly #configuredBytes: number;
  #bytes: number;
  #expiresAtMs = Number.NEGATIVE_INFINITY;

  constructor(configuredBytes: number) {
    this.#configuredBytes = configuredBytes;
    this.#bytes = configuredBytes;
  }

  /** Returns the size limit for a new batch, in bytes before compression. */
  at(nowMs: number): number {
    if (nowMs >= this.#expiresAtMs) this.#bytes = this.#configuredBytes;
    return this.#bytes;
  }

  /** Lowers the limit to `acceptableBytes` after the broker has rejected a batch. */
  onRejected(acceptableBytes: number, nowMs: number): void {
    this.#bytes = Math.min(this.at(nowMs), acceptableBytes);
    this.#expiresAtMs = nowMs + LEARNED_LIMIT_TTL_MS;
  }
}

/**
 * Safety factor for splitting a compressed batch, because smaller batches compress less well. Parts that are still
 * too large are split again.
 */
const COMPRESSION_MARGIN = 0.9;

/**
 * Returns whether `batch` can be split. The batch must have been rejected as too large, contain several records,
 * and be known not to be in the log.
 */
export function canSplit(batch: PendingBatch, error: BellwetherError): boolean {
  return (
    error.reason === 'RECORD_BATCH_TOO_LARGE' &&
    batch.recordCount > 1 &&
    batch.unknownOutcomeError === undefined
  );
}

/**
 * Returns whether the error contains the topic's size limit. Transport errors do not contain the limit, because the
 * transport layer does not know the topic.
 */
export function includesLimit(rejection: BellwetherError): boolean {
  return rejection.metadata['limit_bytes'] !== undefined;
}

/**
 * Estimates the largest uncompressed batch size that the broker will accept. The result is always smaller than
 * `batch`, so repeated splitting terminates.
 */
export function acceptableBytes(batch: PendingBatch, rejection: BellwetherError): number {
  const limitBytes = Number(rejection.metadata['limit_bytes'] ?? Number.NaN);
  const { sizeBytes, sentBytes } = batch;
  if (!(limitBytes < sentBytes)) return Math.floor(sizeBytes / 2);
  if (sentBytes === sizeBytes) return limitBytes;
  return Math.floor((limitBytes / sentBytes) * sizeBytes * COMPRESSION_MARGIN);
}
