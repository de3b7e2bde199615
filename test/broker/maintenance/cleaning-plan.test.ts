import { describe, expect, it } from 'vitest';

import {
  type CleaningPlan,
  cleaningPlan,
  groupSegments,
} from '../../../src/broker/maintenance/cleaning-plan.js';
import { effectiveTopicConfig } from '../../../src/cluster/topic-config.js';
import { asLogIndex } from '../../../src/raft/types.js';
import type { Segment } from '../../../src/storage/format/segment.js';

const NOW_MS = 1_000_000;
const CONFIG = {
  ...effectiveTopicConfig({ cleanup_policy: 1, delete_retention_ms: 10_000 }),
  segment_bytes: 250,
};

/** A hundred entries and bytes each; `cleaned` says up to where the first ones were, and since when. */
function segments(count: number, cleaned: readonly (readonly [upTo: number, sinceMs: number])[]): Segment[] {
  return Array.from({ length: count }, (_, nth) => {
    const [upTo, sinceMs] = cleaned[nth] ?? [];
    return {
      number: nth,
      first: asLogIndex(nth * 100 + 1),
      last: asLogIndex(nth * 100 + 100),
      bytes: 100,
      indexBytes: 26,
      maxTimestampMs: nth * 1_000,
      isRemoved: false,
      cleaned: upTo === undefined ? undefined : { upTo: asLogIndex(upTo), sinceMs: sinceMs ?? 0 },
    };
  });
}

function planned(stored: readonly Segment[], config: Partial<typeof CONFIG> = {}): CleaningPlan | undefined {
  return cleaningPlan(stored, asLogIndex(10_000), { ...CONFIG, ...config }, NOW_MS);
}

function numbers(plan: CleaningPlan | undefined): number[] {
  return plan?.segments.map(({ number }) => number) ?? [];
}

describe('the plan of a cleaning', () => {
  it('leaves the newest segment alone, and what is not committed', () => {
    expect(numbers(planned(segments(4, [])))).toEqual([0, 1, 2]);
    expect(planned(segments(1, []))).toBeUndefined();
    expect(numbers(cleaningPlan(segments(4, []), asLogIndex(250), CONFIG, NOW_MS))).toEqual([0, 1]);
  });

  it('is made once enough is new', () => {
    const old = [200, 200, 200].map((upTo) => [upTo, 0] as const).slice(0, 2);
    expect(planned(segments(4, old))).toBeUndefined();
    expect(numbers(planned(segments(5, old)))).toEqual([0, 1, 2, 3]);
    expect(numbers(planned(segments(4, old), { min_cleanable_dirty_percent: 33 }))).toEqual([0, 1, 2]);
    expect(planned(segments(3, old), { min_cleanable_dirty_percent: 0 })).toBeUndefined();
  });

  it('leaves young records alone, if that is asked for', () => {
    expect(numbers(planned(segments(4, []), { min_compaction_lag_ms: NOW_MS - 1_500 }))).toEqual([0, 1]);
  });

  it('goes on behind the segment that was cleaned the least', () => {
    expect(
      planned(
        segments(4, [
          [250, 0],
          [180, 0],
        ]),
      )?.cleanedTo,
    ).toBe(180);
    expect(planned(segments(4, [[250, 0]]))?.cleanedTo).toBe(100);
  });

  it('joins small neighbours, but none whose tombstones are retained', () => {
    const recentMs = NOW_MS - 5_000;
    const stored = segments(8, [
      [400, 0],
      [400, 0],
      [400, recentMs],
      [400, recentMs],
    ]);
    const plan = planned(stored, { min_cleanable_dirty_percent: 0 })!;
    const parts = groupSegments(plan, asLogIndex(650), CONFIG, NOW_MS);
    expect(parts.map((part) => part.map(({ number }) => number))).toEqual([[0, 1], [2], [3], [4, 5], [6]]);
    expect(groupSegments(plan, asLogIndex(600), CONFIG, NOW_MS)).toHaveLength(4);
  });
});
