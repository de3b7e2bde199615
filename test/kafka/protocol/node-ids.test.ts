import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ClusterTables } from '../../../src/cluster/cluster-tables.js';
import { tablesFromJson, tablesToJson } from '../../../src/cluster/cluster-json.js';
import { DESCRIBE_CLUSTER } from '../../../src/kafka/protocol/admin-apis.js';
import { startEmbeddedCluster } from '../../../src/testing/embedded-cluster.js';
import { EVENTUALLY, open } from '../groups/group-client.js';
import { connect } from '../../../src/client/index.js';

const BROKERS = ['b-0', 'b-1', 'b-10'];

function dataDirectory(): string {
  const data = mkdtempSync(join(tmpdir(), 'bellwether-node-ids-'));
  onTestFinished(() => rmSync(data, { recursive: true, force: true }));
  return data;
}

/** Runs a cluster until it reaches a feature level, and returns the Kafka node IDs of `BROKERS`. */
async function nodeIdsAt(featureLevel: number, data: string): Promise<(number | undefined)[]> {
  const cluster = await startEmbeddedCluster({
    brokers: BROKERS,
    data,
    featureLevel,
    featureLevelDelayMs: 0,
  });
  const client = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
  try {
    await expect
      .poll(async () => (await client.admin.describeHealth())[0]?.clusterFeatureLevel, EVENTUALLY)
      .toBe(featureLevel);
    const raw = await open(cluster.brokers[0]!.kafkaAddress);
    const describe = async () =>
      (await raw.ask(DESCRIBE_CLUSTER, 0, { includeClusterAuthorizedOperations: false, endpointType: 1 }))
        .brokers;
    await expect.poll(describe, EVENTUALLY).toHaveLength(BROKERS.length);
    const ids = new Map((await describe()).map(({ host, port, brokerId }) => [`${host}:${port}`, brokerId]));
    return cluster.brokers.map(({ kafkaAddress }) => ids.get(kafkaAddress));
  } finally {
    await client.close();
    await cluster.close();
  }
}

it('a new cluster assigns node ID 0, and keeps it after a restart', async () => {
  const data = dataDirectory();
  expect(await nodeIdsAt(3, data)).toEqual([0, 1, 10]);
  expect(await nodeIdsAt(3, data)).toEqual([0, 1, 10]);
});

it.each([1, 2])('an upgrade from feature level %i keeps the node IDs', async (level) => {
  const data = dataDirectory();
  const before = await nodeIdsAt(level, data);
  expect(before).not.toContain(0);
  expect(await nodeIdsAt(3, data)).toEqual(before);
});

it('a snapshot keeps node ID 0, and only one broker gets it', () => {
  const tables = new ClusterTables();
  tables.raiseFeatureLevel(3);
  const broker = { incarnation: '', address: '', peerAddress: '', rack: '', status: 'ACTIVE' } as const;
  tables.putBroker({ id: 'a-0', ...broker });
  expect(tablesToJson(tables).brokerNumbers).toEqual({ next: 1, of: [['a-0', 0]] });
  const restored = tablesFromJson(tablesToJson(tables));
  restored.putBroker({ id: 'b-0', ...broker });
  expect(['a-0', 'b-0'].map((id) => restored.brokerNumbers.get(id))).toEqual([0, 1]);
});
