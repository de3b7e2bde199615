/**
 * The `resets` benchmark case. Resets the connections between healthy brokers, which should cause no leader change.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { longestGap, summary } from '../lib/stats.mjs';
import { SteadyWriter } from '../lib/steady-writer.mjs';
import { allInSync, createTopic } from '../lib/topic.mjs';

/** Number of background writers in addition to the measured writer. Each writes to its own partition. */
const LOAD_WRITERS = 8;

/** Interval between resets in milliseconds. A stream that breaks again sooner gets no reconnection grace period. */
const SPACING_MS = 1_200;

/** @type {import('../lib/context.mjs').Case} */
export const resets = {
  brokers: { balanced: false, proxied: true },
  run: async ({ processes, rounds, progress }) => {
    const observer = await processes.client();
    const ref = await createTopic(observer, 'resets');
    const writer = new SteadyWriter(await processes.client(), ref);
    const load = [];
    for (let i = 0; i < LOAD_WRITERS; i += 1) {
      load.push(new SteadyWriter(await processes.client(), await createTopic(observer, `load-${i}`)));
    }
    await pause(SPACING_MS);
    const gaps = [];
    for (let round = 0; round < rounds; round += 1) {
      progress(`resets: round ${round + 1} of ${rounds}`);
      const { leader } = await observer.partitionLeader(ref);
      const before = writer.acknowledged.length;
      processes.proxies.reset(leader);
      await pause(SPACING_MS);
      gaps.push(longestGap(writer.acknowledged.slice(Math.max(0, before - 1)).map(({ atMs }) => atMs)));
    }
    const writers = [writer, ...load];
    await Promise.all(writers.map((each) => each.stop()));
    await allInSync(observer, ref);
    const terms = writers.map(({ acknowledged }) => new Set(acknowledged.map(({ term }) => term)).size - 1);
    const changes = terms.reduce((sum, each) => sum + each, 0);
    return {
      rows: [
        {
          case: 'resets',
          what: "longest gap between writes when all of the leader's peer connections are reset",
          ...summary(gaps),
          failed_calls: writers.reduce((sum, { failures }) => sum + failures.length, 0),
        },
      ],
      notes: [`resets: ${changes} unnecessary leader changes in ${writers.length} partitions`],
      verified: await writer.verify(),
    };
  },
};
