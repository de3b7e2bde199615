import { expect, it, onTestFinished } from 'vitest';
import { MiniCluster } from '../../broker/mini-cluster.js';
import { ask } from '../tester.js';
import { HEARTBEAT_INTERVAL_MS } from '../../../src/broker/peers/liveness.js';

async function rig() {
  const cluster = await MiniCluster.start();
  onTestFinished(() => cluster.close());
  await cluster.createTopic('n1', { topic: 'orders', assignments: [['n1', 'n2', 'n3']] });
  await cluster.run(1_000);
  const lookUp = () =>
    ask(cluster.at('n3').broker).lookUpTopics({ topics: [{ topic: 'orders' }], leaderWaitMs: 300 });
  return { cluster, lookUp };
}

it('a client that asks before the broker has noticed the death of the leader is told the next one', async () => {
  const { cluster, lookUp } = await rig();
  const asked = lookUp();
  cluster.crash('n1');
  expect(await cluster.answer(asked)).toMatchObject([{ partitions: [{ leader: 'n2' }] }]);
});

it('a leader that lives is named before the next regular heartbeat', async () => {
  const { cluster, lookUp } = await rig();
  const found = await cluster.answer(lookUp(), HEARTBEAT_INTERVAL_MS / 5);
  expect(found).toMatchObject([{ partitions: [{ leader: 'n1' }] }]);
});
