/** The death of a broker among many idle partitions: those that clients need do not wait for the others. */
import { describe, expect, it, onTestFinished } from 'vitest';

import type { RaftGroupId } from '../../src/raft/types.js';
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import { ask } from '../service/tester.js';
import { MiniCluster } from './mini-cluster.js';

const PARTITIONS = 600;
/** Enough for an election, and far less than all idle partitions take. */
const SOON_MS = 100;

async function crashed({ isInUse }: { isInUse: boolean }) {
  const cluster = await MiniCluster.start();
  onTestFinished(() => cluster.close());
  await cluster.createTopic('n1', { topic: 'many', partitions: PARTITIONS });
  const { table, cluster: metadata } = cluster.at('n2').broker;
  const partitions = metadata.state.topics.get('many')!.partitions;
  const isLed = ({ group }: { group: RaftGroupId }): boolean => table.leaderOf(group) !== undefined;
  await cluster.until(() => partitions.every(isLed));
  await cluster.run(1_000);
  const lost = partitions.filter(({ group }) => table.leaderIdOf(group) === 'n1');
  const [idle, last] = [lost.at(-2)!, lost.at(-1)!];
  const batch = encodeRecordBatch([{ key: undefined, value: undefined, headers: [], timestampMs: 1 }]);
  const request = { topic: 'many', partition: last.partition, acks: 'all', batch } as const;
  if (isInUse) await cluster.answer(ask(cluster.at('n1').broker).produce(request));
  cluster.crash('n1');
  await cluster.run(SOON_MS);
  return { cluster, table, lost, idle, last, isLed };
}

describe('after the death of a broker', () => {
  it('a partition in use elects first, and the idle ones follow', async () => {
    const { cluster, lost, idle, last, isLed } = await crashed({ isInUse: true });
    expect([isLed(last), isLed(idle)]).toEqual([true, false]);
    await cluster.until(() => lost.every(isLed), 2_000);
  });

  it('an idle partition elects at once when a client waits for its leader at one broker', async () => {
    const { cluster, table, idle } = await crashed({ isInUse: true });
    expect(await cluster.answer(table.waitFor(idle.group, SOON_MS, () => true))).toBeDefined();
  });

  it('idle partitions wait for nothing while none is in use', async () => {
    const { lost, isLed } = await crashed({ isInUse: false });
    expect(lost.filter((each) => !isLed(each))).toEqual([]);
  });

  it('partitions that hear of it only when it is back elect too', async () => {
    const { cluster, table, lost } = await crashed({ isInUse: true });
    await cluster.boot('n1');
    await cluster.run(2_000);
    expect(lost.filter(({ group }) => (table.leaderOf(group)?.term ?? 0) < 2)).toEqual([]);
  });
});
