import { promiseHooks } from 'node:v8';
import { expect, it } from 'vitest';
import { BufferPool } from '../../../src/client/producer/batch-memory.js';
import { PendingBatch } from '../../../src/client/producer/pending-batch.js';
import { SentRuns } from '../../../src/client/producer/sent-runs.js';

it.each(['acknowledged', 'settled'] as const)(
  '%s makes no promise for each of the records that alternate between partitions',
  async (how) => {
    const batches = [100, 5_000].map((baseOffset) => {
      const batch = new PendingBatch(0, 1_024, new BufferPool(1_024), 0, 0);
      batch.resolve({ baseOffset, term: 1 });
      return batch;
    });
    const runs = new SentRuns();
    for (let index = 0; index < 1_000; index++)
      batches.forEach((batch, partition) => runs.taken({ partition, batch, index }));
    let promises = 0;
    const stop = promiseHooks.onInit(() => (promises += 1)) as () => void;
    const ranges = await runs[how]().finally(stop);
    expect(ranges).toHaveLength(2_000);
    expect(ranges.slice(-2).map(({ baseOffset }) => baseOffset)).toEqual([1_099, 5_999]);
    expect(promises).toBeLessThan(100);
  },
);
