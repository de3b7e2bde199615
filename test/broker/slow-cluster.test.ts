/** Whole clusters in which the network or all disks are slow. */
import { afterEach, expect, it } from 'vitest';
import { ask } from '../service/tester.js';
import { MiniCluster } from './mini-cluster.js';
import { createOrders, toldByAll, TOPIC } from './orders-topic.js';

let cluster: MiniCluster;

afterEach(() => {
  cluster.close();
});

const CONDITIONS: Record<string, { apply(): void; warning: RegExp }> = {
  'a round-trip time of 600 ms': {
    apply: () => (cluster.network.latencyMs = 300),
    warning: /^degraded: the round-trip time to other brokers is \d+ ms$/,
  },
  'fsyncs of up to 1.2 s on all brokers': {
    apply() {
      const release = (): void => {
        for (const disk of cluster.disks.values()) disk.releaseSyncs();
        cluster.clock.schedule(1_200, release);
      };
      for (const disk of cluster.disks.values()) disk.holdSyncs = true;
      release();
    },
    warning: /^degraded: a disk write took \d+ ms/,
  },
};

async function startWith(condition: string): Promise<void> {
  cluster = await MiniCluster.start();
  await createOrders(cluster);
  await cluster.run(20_000);
  CONDITIONS[condition]!.apply();
  for (let i = 0; i < 10; i++) await cluster.answer(cluster.produce('n1', TOPIC, String(i), 'all', 5_000));
}

it.each(Object.keys(CONDITIONS))(
  'keeps its leaders, stays ready and reports the degradation with %s',
  async (condition) => {
    await startWith(condition);
    for (const { broker } of cluster.members) {
      expect(broker.raftGroup(cluster.group(TOPIC))?.raft.term).toBe(1);
      const health = await ask(broker).describeHealth({});
      expect(health).toMatchObject({
        serving: true,
        warnings: [expect.stringMatching(CONDITIONS[condition]!.warning)],
      });
    }
  },
);

it.each(Object.keys(CONDITIONS))('replaces a crashed leader in one election with %s', async (condition) => {
  await startWith(condition);
  cluster.crash('n1');
  const leader = await cluster.elected(TOPIC, 0, ['n1']);
  await cluster.answer(cluster.produce(leader, TOPIC, 'after', 'all', 5_000));
  expect(await toldByAll(cluster, leader)).toMatchObject([
    { term: 2, cause: 'CONNECTION_LOST' },
    { term: 2 },
  ]);
});

it('stops reporting slow disks on an idle cluster', async () => {
  cluster = await MiniCluster.start();
  await createOrders(cluster);
  for (const disk of cluster.disks.values()) disk.holdSyncs = true;
  const produced = cluster.produce('n1', TOPIC, 'slow', 'all', 5_000);
  await cluster.run(2_000);
  for (const disk of cluster.disks.values()) {
    disk.holdSyncs = false;
    disk.releaseSyncs();
  }
  await cluster.answer(produced);
  const degraded = () => cluster.members.filter(({ broker }) => broker.conditions.degradations.size > 0);
  expect(degraded()).toHaveLength(3);
  await cluster.run(21_000);
  expect(degraded()).toHaveLength(0);
});

it('keeps a leader with a stalled disk while no other quorum exists', async () => {
  cluster = await MiniCluster.start();
  await createOrders(cluster);
  cluster.crash('n3');
  cluster.disk('n1').holdSyncs = true;
  const produced = cluster.produce('n1', TOPIC, 'slow', 'all', 5_000);
  await cluster.run(3_000);
  cluster.disk('n1').holdSyncs = false;
  cluster.disk('n1').releaseSyncs();
  expect(await cluster.answer(produced)).toMatchObject({ baseOffset: 0, term: 1 });
});
