/**
 * Applies a partition's retention limits to determine which record batches can be deleted. Performs no I/O.
 *
 * Retention deletes only whole batches, and deletes all batches of a segment together. As in Kafka, retention
 * therefore does not need to read any batch.
 */

import type { AppendTimes } from './append-times.js';
import type { BatchIndex } from './batch-index.js';

/** The size and time retention limits of a partition. */
export interface RetentionLimits {
  /**
   * Retention size in bytes. Retention deletes the oldest records, but keeps at least this many bytes. Undefined
   * means no limit.
   */
  readonly bytes: number | undefined;
  /** Retention cutoff in milliseconds since the Unix epoch. Older records are deleted. Undefined means no limit. */
  readonly sinceMs: number | undefined;
  /** Current time. If a record's timestamp is in the future, retention uses the record's append time instead. */
  readonly nowMs: number;
}

/**
 * Returns the number of oldest batches that exceed the size limit or the time limit. A batch without a timestamp is
 * deleted when the next batch with a timestamp expires.
 *
 * @param deleted Number of batches already deleted. The result is at least this number.
 * @param committed Number of committed batches. The result is at most this number.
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
