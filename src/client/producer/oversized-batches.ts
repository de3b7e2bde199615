/**
 * Handles batches that a broker rejects as too large. The producer splits such a batch into smaller ones that keep
 * the record order and sequence numbers and that succeed or fail independently. It also lowers the batch size
 * temporarily.
 */
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { PendingBatch } from './pending-batch.js';

/**
 * Time for which a size limit learned from a rejection is cached, in milliseconds. If the limit still applies
 * afterwards, the cost is one rejected and split batch per interval.
 */
export const LEARNED_LIMIT_TTL_MS = 300_000;

/**
 * Batch size limit of one partition: the configured size, or temporarily less after a batch was rejected as too
 * large. The lower limit expires because producers are not notified when a topic's limit is raised.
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
 * Returns whether `batch` can be split: it was rejected as too large, has several records, and is known not to be
 * in the log.
 */
export function canSplit(batch: PendingBatch, error: BellwetherError): boolean {
  return (
    error.reason === 'RECORD_BATCH_TOO_LARGE' &&
    batch.recordCount > 1 &&
    batch.unknownOutcomeError === undefined
  );
}

/**
 * Returns whether the error contains the size limit. Errors from the transport layer do not, because it does not
 * know the topic.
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
