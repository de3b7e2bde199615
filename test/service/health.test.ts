import { expect, it, onTestFinished } from 'vitest';
import { describeHealth } from '../../src/service/cluster/cluster.js';
import { MiniCluster } from '../broker/mini-cluster.js';

it('warns of a broker that the cluster was started with, until that one has joined', async () => {
  const cluster = new MiniCluster();
  onTestFinished(() => cluster.close());
  const { broker } = await cluster.boot('n1');
  await cluster.boot('n2');
  await cluster.until(() => broker.cluster.state.brokers.size === 2);
  expect(describeHealth(broker).warnings).toEqual([expect.stringContaining('broker n3 has not joined')]);
  await cluster.boot('n3');
  await cluster.until(() => broker.cluster.state.brokers.size === 3);
  expect(describeHealth(broker).warnings).toEqual([]);
});
