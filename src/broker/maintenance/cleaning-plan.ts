/**
 * What of a partition's segments is to be cleaned, and whether that is worth it: as Kafka's log cleaner decides. The newest
 * segment is left alone.
 */

import type { TopicConfig } from '../../cluster/topic-config.js';
import type { LogIndex } from '../../raft/types.js';
import { cleanedIndex, type Segment } from '../../storage/format/segment.js';

export interface CleaningPlan {
  /** Oldest first, each behind the one before. */
  readonly segments: readonly Segment[];
  /** What is behind this entry was not looked at yet. */
  readonly cleanedTo: LogIndex;
}

type CleaningConfig = Pick<
  TopicConfig,
  'min_cleanable_dirty_percent' | 'min_compaction_lag_ms' | 'delete_retention_ms' | 'segment_bytes'
>;

const PERCENT = 100;

/**
 * @param stored All segments of the log.
 * @param last Entries up to here are committed, and all that segments have of them is on the disk.
 * @returns Undefined while it would gain too little.
 */
export function cleaningPlan(
  stored: readonly Segment[],
  last: LogIndex,
  config: CleaningConfig,
  nowMs: number,
): CleaningPlan | undefined {
  const cleanedTo = cleanedIndex(stored);
  const { min_compaction_lag_ms: lagMs } = config;
  const isYoung = (segment: Segment): boolean =>
    lagMs > 0 && segment.last > cleanedTo && segment.maxTimestampMs > nowMs - lagMs;
  const full = stored.slice(0, -1);
  const end = full.findIndex((segment) => segment.last > last || segment.isRemoved || isYoung(segment));
  const segments = end < 0 ? full : full.slice(0, end);
  const bytes = bytesOf(segments);
  const dirtyBytes = bytesOf(segments.filter((segment) => segment.last > cleanedTo));
  const isWorthIt = dirtyBytes > 0 && dirtyBytes * PERCENT >= bytes * config.min_cleanable_dirty_percent;
  return isWorthIt ? { segments, cleanedTo } : undefined;
}

/**
 * Whether the tombstones of a segment stay, whatever they delete: a reader that began before they were written needs them. They
 * do for a while after what they delete was cleaned away.
 */
export function isRetained(
  { cleaned }: Segment,
  { delete_retention_ms: retainedMs }: CleaningConfig,
  nowMs: number,
): boolean {
  return cleaned === undefined || cleaned.upTo === 0 || nowMs - cleaned.sinceMs < retainedMs;
}

/**
 * Segments that become one: small neighbours. Those whose tombstones are still retained stay apart, each with its own time.
 *
 * @param upTo Those that begin behind this entry are left alone.
 */
export function joinedSegments(
  { segments, cleanedTo }: CleaningPlan,
  upTo: LogIndex,
  config: CleaningConfig,
  nowMs: number,
): Segment[][] {
  const kindOf = (segment: Segment): string => {
    if (segment.last > cleanedTo) return 'dirty';
    return isRetained(segment, config, nowMs) ? `retained ${segment.number}` : 'clean';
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
