/** Bits that flip in segments, again and again: every replica serves every acknowledged record in the end. */
import { expect, it } from 'vitest';

import { runSeed } from '../../sim/runner/swarm.js';

/** Against a hang: with a compacted topic beside the others a run takes half a minute. */
const RUN_MS_MAX = 120_000;

// Seeds with brokers of one release: see SEGMENT_CORRUPTION in draw.ts.
it.each([2, 3, 5])(
  'costs no record, and no broker its place: seed %i',
  { timeout: RUN_MS_MAX },
  async (seed) => {
    const plan = { on: ['segmentRot', 'kill'] as const, pauseMs: 700, durationMs: 300 };
    const { failure, faults } = await runSeed({ seed, plan, calm: true });
    expect(failure).toBeUndefined();
    expect(faults.get('segmentRot')).toBeGreaterThan(5);
  },
);
