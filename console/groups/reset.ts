/** Sets where a consumer group goes on: planned first, so that everybody sees what would change. */
import type { PartitionRef } from '../../src/client/types/types-base.js';
import type { StoredOffset } from '../../src/client/types/types-offsets.js';
import type { OffsetPosition } from '../../src/client/types/types.js';
import { inTurns } from '../../src/base/in-turns.js';
import { call, offsetAt } from '../api/call.js';
import { grouped } from '../base/grouped.js';

/** Partitions that are asked for at the same time. */
const ASKED_AT_ONCE = 8;

/** Offsets that one call commits. */
const OFFSETS_A_CALL = 1_000;

export interface PlannedOffset extends PartitionRef {
  readonly before: number;
  readonly offset: number;
  /** That the commit claims; undefined for a group that counts none. */
  readonly generation: number | undefined;
}

export function planReset(stored: readonly StoredOffset[], to: OffsetPosition): Promise<PlannedOffset[]> {
  return inTurns(stored, ASKED_AT_ONCE, async ({ topic, partition, offset: before, generation }) => ({
    topic,
    partition,
    before,
    offset: await offsetAt({ topic, partition }, to),
    // The next one, so that the member that reads now cannot set the offset back. Null travels for undefined.
    generation: typeof generation === 'number' ? generation + 1 : undefined,
  }));
}

/** The calls of a plan: each for one generation. */
export function commitsOf(plan: readonly PlannedOffset[]): PlannedOffset[][] {
  const byGeneration = grouped(plan, ({ generation }) => generation);
  return [...byGeneration.values()].flatMap((same) =>
    Array.from({ length: Math.ceil(same.length / OFFSETS_A_CALL) }, (_, index) =>
      same.slice(index * OFFSETS_A_CALL, (index + 1) * OFFSETS_A_CALL),
    ),
  );
}

export async function carryOut(group: string, plan: readonly PlannedOffset[]): Promise<void> {
  for (const commit of commitsOf(plan)) {
    const generation = commit[0]?.generation;
    const offsets = commit.map(({ topic, partition, offset }) => ({ topic, partition, offset }));
    await call('commitOffsets', group, offsets, generation === undefined ? {} : { generation, claim: true });
  }
}
