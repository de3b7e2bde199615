/** Metrics stay small, however large the cluster is: Prometheus keeps each series, and telling them holds the broker up. */
import { expect, it, onTestFinished } from 'vitest';
import { PartitionStatsCollector } from '../../src/broker/partition-stats.js';
import { GRPC_CODE } from '../../src/errors/error-table.js';
import { addBrokerGauges } from '../../src/server/broker-gauges.js';
import { addProcessMetrics } from '../../src/server/process-metrics.js';
import { createNodeFileSystem } from '../../src/storage/fs/node-file-system.js';
import { MiniCluster } from '../broker/mini-cluster.js';
import { ask, clientStateOf, serviceOf } from '../service/tester.js';

const SERIES_MAX = 3_000;

it('10,000 partitions, thousands of topics and hundreds of consumer groups have at most 3,000 series', async () => {
  const cluster = await MiniCluster.start();
  onTestFinished(() => cluster.close());
  const { broker, journal } = cluster.at('n1');
  await cluster.createTopic('n1', { topic: 'orders', replicationFactor: 1, partitions: 3 });
  const led = [0, 1, 2].find((partition) => cluster.leaderOf('orders', partition) === 'n1') ?? 0;
  const offsets = [{ topic: 'orders', partition: led, offset: 0 }];
  const commits = Array.from({ length: 300 }, (_, i) =>
    ask(broker).commitOffsets({ group: `g${i}`, offsets }),
  );
  await cluster.answer(Promise.all(commits));
  // What is in the metadata of one broker alone has no replicas: more than the memory of a test could take.
  for (let i = 0; i < 2_000; i++) {
    const assignments = Array.from({ length: 5 }, () => ['n1', 'n2', 'n3']);
    const topic = { topic: `t${i}`, replicationFactor: 3, assignments };
    broker.cluster.state.apply({ kind: 'createTopic', ...topic });
  }
  expect(broker.cluster.state.byGroup.size).toBeGreaterThan(10_000);

  const { metrics } = broker;
  const census = new PartitionStatsCollector(broker);
  const connections = { clients: () => 1, peers: () => 1, kafka: () => 1, http: () => 1 };
  addBrokerGauges({
    broker,
    streams: clientStateOf(broker).streams,
    census,
    journal,
    connections,
    queuedBytes: () => 0,
  });
  onTestFinished(addProcessMetrics(metrics.registry, createNodeFileSystem()));
  for (const { topic } of broker.cluster.state.topics.values()) metrics.topics.recordProduce(topic, 1, 100);
  for (const operation of Object.keys(serviceOf(broker))) {
    for (const code of Object.keys(GRPC_CODE)) metrics.calls.of({ operation, code }).add();
  }
  census.start();
  await cluster.until(() => census.counts.partitions > 10_000);

  const series = metrics.registry
    .text()
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'));
  expect(series.length).toBeLessThan(SERIES_MAX);
  expect(series.length).toBeGreaterThan(1_000);
  const dropped = series.find((line) => line.startsWith('bellwether_series_dropped '));
  expect(Number(dropped?.split(' ')[1])).toBeGreaterThan(1_000);
});
