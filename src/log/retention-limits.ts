/**
 * Applies a partition's retention limits to determine which record batches can be deleted. Performs no I/O.
 *
 * Retention deletes whole batches, and deletes all batches of a segment together. As with Kafka's segment-based
 * retention, the decision therefore does not require reading any batch.
 */

import type { AppendTimes } from './append-times.js';
import type { BatchIndex } from './batch-index.js';

/** The size and time retention limits of a partition. */
export interface RetentionLimits {
  /** Retention size. The oldest records are deleted as long as this many bytes remain. Undefined means no limit. */
  readonly bytes: number | undefined;
  /** Retention cutoff in milliseconds since the Unix epoch. Older records are deleted. Undefined means no limit. */
  readonly sinceMs: number | undefined;
  /** Current time. The age of a record with a later timestamp is measured from its append time. */
  readonly nowMs: number;
}

/**
 * Returns how many of the oldest batches can be deleted under the size limit or the time limit, whichever deletes
 * more. Records without a timestamp are deleted together with the next expired batch that follows them.
 *
 * @param deleted Number of batches already deleted, which is the minimum result.
 * @param committed Number of committed batches, which is the maximum result.
 */
export function countExpired(
  batches: BatchIndex,
  { bytes, sinceMs, nowMs }: RetentionLimits,
  deleted: number,
  committed: number,
  appendTimes: AppendTimes,
): number {
  const expiredBySize = bytes === undefined ? 0 : batches.countBeyond(bytes);
  let firstRetained = deleted;
  if (sinceMs !== undefined) {
    const isTooOld = (nth: number): boolean =>
      batches.maxTimestampMs(nth) > nowMs && appendTimes.latestMs(batches.endOfFirst(nth + 1)) < sinceMs;
    firstRetained = batches.firstAtTime(deleted, sinceMs);
    while (firstRetained < committed && isTooOld(firstRetained)) {
      firstRetained = batches.firstAtTime(firstRetained + 1, sinceMs);
    }
  }
  const expiredByTime = batches.endOfTimed(deleted, Math.min(firstRetained, committed));
  return Math.max(deleted, Math.min(Math.max(expiredBySize, expiredByTime), committed));
}
