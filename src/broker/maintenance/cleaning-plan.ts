/**
 * Selects the segments of a partition to compact. As in Kafka, compaction runs only if the dirty ratio is high
 * enough. The active segment is never compacted.
 */

import type { TopicConfig } from '../../cluster/topic-config.js';
import type { LogIndex } from '../../raft/types.js';
import { cleanedIndex, type Segment } from '../../storage/format/segment.js';

export interface CleaningPlan {
  /** Consecutive segments to compact, oldest first. */
  readonly segments: readonly Segment[];
  /** Last log index of the clean part of the log. Later entries are dirty. */
  readonly cleanedTo: LogIndex;
}

type CleaningConfig = Pick<
  TopicConfig,
  'min_cleanable_dirty_percent' | 'min_compaction_lag_ms' | 'delete_retention_ms' | 'segment_bytes'
>;

const PERCENT = 100;

/**
 * Plans a log compaction pass.
 *
 * @param stored All segments of the log.
 * @param last Highest log index that is both committed and durably stored in a segment.
 * @returns Undefined if the dirty ratio is below `min_cleanable_dirty_percent`.
 */
export function cleaningPlan(
  stored: readonly Segment[],
  last: LogIndex,
  config: CleaningConfig,
  nowMs: number,
): CleaningPlan | undefined {
  const cleanedTo = cleanedIndex(stored);
  const { min_compaction_lag_ms: lagMs } = config;
  const isWithinCompactionLag = (segment: Segment): boolean =>
    lagMs > 0 && segment.last > cleanedTo && segment.maxTimestampMs > nowMs - lagMs;
  const full = stored.slice(0, -1);
  const end = full.findIndex(
    (segment) => segment.last > last || segment.isRemoved || isWithinCompactionLag(segment),
  );
  const segments = end < 0 ? full : full.slice(0, end);
  const bytes = bytesOf(segments);
  const dirtyBytes = bytesOf(segments.filter((segment) => segment.last > cleanedTo));
  const isDirtyEnough = dirtyBytes > 0 && dirtyBytes * PERCENT >= bytes * config.min_cleanable_dirty_percent;
  return isDirtyEnough ? { segments, cleanedTo } : undefined;
}

/**
 * Returns whether a segment's tombstones must be retained. Consumers that have read a deleted record need time to
 * reach its tombstone. Tombstones are therefore retained for `delete_retention_ms` after compaction removes the
 * deleted records.
 */
export function retainsTombstones(
  { cleaned }: Segment,
  { delete_retention_ms: retainedMs }: CleaningConfig,
  nowMs: number,
): boolean {
  return cleaned === undefined || cleaned.upTo === 0 || nowMs - cleaned.sinceMs < retainedMs;
}

/**
 * Groups small adjacent segments so that each group can be merged into one segment. A segment with retained
 * tombstones is not merged, because tombstone expiry is tracked per segment.
 *
 * @param upTo Segments that start after this log index are excluded.
 */
export function groupSegments(
  { segments, cleanedTo }: CleaningPlan,
  upTo: LogIndex,
  config: CleaningConfig,
  nowMs: number,
): Segment[][] {
  const kindOf = (segment: Segment): string => {
    if (segment.last > cleanedTo) return 'dirty';
    return retainsTombstones(segment, config, nowMs) ? `retained ${segment.number}` : 'clean';
  };
  const parts: Segment[][] = [];
  for (const segment of segments) {
    if (segment.first > upTo) break;
    const part = parts.at(-1);
    const [first] = part ?? [];
    const fits =
      first !== undefined &&
      kindOf(first) === kindOf(segment) &&
      bytesOf(part ?? []) + segment.bytes <= config.segment_bytes;
    if (fits) part?.push(segment);
    else parts.push([segment]);
  }
  return parts;
}

export function bytesOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes, 0);
}
