import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import {
  CREATE_PARTITIONS,
  DESCRIBE_CONFIGS,
  ELECT_LEADERS,
  INCREMENTAL_ALTER_CONFIGS,
} from '../../src/kafka/protocol/admin-apis.js';
import { METADATA, PRODUCE } from '../../src/kafka/protocol/apis.js';
import { connect } from '../../src/client/index.js';
import { CREATE_TOPICS } from '../../src/kafka/protocol/topic-apis.js';
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import { type EmbeddedCluster, startEmbeddedCluster } from '../../src/testing/embedded-cluster.js';
import { RawClient } from './raw-client.js';

const [TOPIC, BROKER] = [2, 4];
const [APPEND, SUBTRACT] = [2, 3];
const TIMEOUT = { timeoutMs: 10_000, validateOnly: false };

let cluster: EmbeddedCluster;

beforeAll(async () => {
  cluster = await startEmbeddedCluster({ brokers: ['n1', 'n2'], defaultPartitions: 4 });
});

afterAll(() => cluster.close());

async function open({ brokers } = cluster): Promise<RawClient> {
  const client = await RawClient.open(brokers[0]?.kafkaAddress ?? '');
  onTestFinished(() => client.close());
  return client;
}

/** The replicas of each partition; asks for the topic, and so creates it where it is missing. */
async function replicasOf(client: RawClient, name: string): Promise<number[][]> {
  const { topics } = await client.ask(METADATA, 9, {
    topics: [{ topicId: '', name }],
    allowAutoTopicCreation: true,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  });
  const partitions = [...(topics[0]?.partitions ?? [])].sort((a, b) => a.partitionIndex - b.partitionIndex);
  return partitions.map(({ replicaNodes }) => [...replicaNodes]);
}

async function create(client: RawClient, name: string, replicas: readonly (readonly number[])[], first = 0) {
  const assignments = replicas.map((brokerIds, i) => ({ partitionIndex: first + i, brokerIds }));
  const topic = { name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] };
  const { topics } = await client.ask(CREATE_TOPICS, 7, { topics: [topic], ...TIMEOUT });
  return topics[0]?.errorCode;
}

it('a topic that is made by its use has as many partitions as the broker was told, and tools see the number', async () => {
  const client = await open();
  expect(await replicasOf(client, 'by-use')).toHaveLength(4);
  const { results } = await client.ask(DESCRIBE_CONFIGS, 1, {
    resources: [{ resourceType: BROKER, resourceName: '1', configurationKeys: ['num.partitions'] }],
    includeSynonyms: false,
    includeDocumentation: false,
  });
  expect(results[0]?.configs).toMatchObject([{ name: 'num.partitions', value: '4' }]);
});

it('replicas go where whoever makes a topic wants them, those of later partitions too', async () => {
  const client = await open();
  expect(
    await create(client, 'placed', [
      [2, 1],
      [1, 2],
      [2, 1],
    ]),
  ).toBe(0);
  expect(await replicasOf(client, 'placed')).toEqual([
    [2, 1],
    [1, 2],
    [2, 1],
  ]);
  const add = async (count: number) => {
    const more = { name: 'placed', count, assignments: [{ brokerIds: [2, 1] }] };
    const { results } = await client.ask(CREATE_PARTITIONS, 1, { topics: [more], ...TIMEOUT });
    return results[0]?.errorCode;
  };
  // A cluster that has just begun adds none yet.
  let code = await add(5);
  while (code === 7) code = await add(5);
  expect(code).toBe(39);
  expect(await add(4)).toBe(0);
  await expect.poll(async () => (await replicasOf(client, 'placed'))[3]).toEqual([2, 1]);
});

it('a topic that keeps the last record of each key refuses those without one, and says which they are', async () => {
  const client = await open();
  await create(client, 'latest', [[1]]);
  const policy = async (configOperation: number, value: string) => {
    const configs = [{ name: 'cleanup.policy', configOperation, value }];
    const resources = [{ resourceType: TOPIC, resourceName: 'latest', configs }];
    const { responses } = await client.ask(INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false });
    return responses[0]?.errorCode;
  };
  const write = async () => {
    const keys = ['a', undefined, 'b', undefined];
    const records = keys.map((key) => ({
      key: key === undefined ? undefined : Buffer.from(key),
      value: Buffer.from('value'),
      headers: [],
      timestampMs: 1,
    }));
    const partitions = [{ index: 0, records: encodeRecordBatch(records) }];
    const topics = [{ name: 'latest', partitions }];
    const { responses } = await client.ask(PRODUCE, 9, { acks: -1, timeoutMs: 5_000, topics });
    return responses[0]?.partitions[0];
  };
  expect(await write()).toMatchObject({ errorCode: 0, recordErrors: [] });
  // A cluster that has just begun takes the setting once all brokers have said that they know it.
  let code = await policy(APPEND, 'compact');
  while (code !== 0) code = await policy(APPEND, 'compact');
  expect(await write()).toMatchObject({
    errorCode: 87,
    recordErrors: [{ batchIndex: 1 }, { batchIndex: 3 }],
  });
  expect(await policy(SUBTRACT, 'compact')).toBe(0);
  expect(await write()).toMatchObject({ errorCode: 0 });
});

it('records have the time at which they are appended, where the topic says so', async () => {
  const client = await open();
  const configs = [{ name: 'message.timestamp.type', value: 'LogAppendTime' }];
  const topic = { name: 'stamped', numPartitions: 1, replicationFactor: 1, assignments: [], configs };
  const make = async () =>
    (await client.ask(CREATE_TOPICS, 7, { topics: [topic], ...TIMEOUT })).topics[0]?.errorCode;
  // A cluster that has just begun takes the setting once all brokers have said that they know it.
  while ((await make()) !== 0);
  const reader = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
  onTestFinished(() => reader.close());
  await reader.partitionLeader({ topic: 'stamped', partition: 0 });
  const sinceMs = Date.now();
  const records = [1, 2].map((timestampMs) => ({
    key: undefined,
    value: Buffer.from('x'),
    headers: [],
    timestampMs,
  }));
  const topics = [{ name: 'stamped', partitions: [{ index: 0, records: encodeRecordBatch(records) }] }];
  const { responses } = await client.ask(PRODUCE, 9, { acks: -1, timeoutMs: 5_000, topics });
  const { errorCode, logAppendTimeMs = 0 } = responses[0]?.partitions[0] ?? {};
  expect(errorCode).toBe(0);
  expect(logAppendTimeMs).toBeGreaterThanOrEqual(sinceMs);
  const read = await reader.fetch({ topic: 'stamped', partition: 0 }, 0);
  expect(read.records.map(({ timestampMs }) => timestampMs)).toEqual([logAppendTimeMs, logAppendTimeMs]);
});

it.each([
  ['on a broker that is not there', [[1, 9]], 0],
  ['twice on one', [[1, 1]], 0],
  ['of different numbers', [[1, 2], [1]], 0],
  ['on none', [[]], 0],
  ['without those of the first partition', [[1, 2]], 1],
])('replicas %s are refused, and nothing is made', async (how, replicas, first) => {
  const client = await open();
  const name = how.replaceAll(' ', '-');
  expect(await create(client, name, replicas, first)).toBe(39);
  expect(await create(client, name, [[1]])).toBe(0);
});

it('reports an unknown partition in ElectLeaders', async () => {
  const client = await open();
  await create(client, 'elected', [[1]]);
  const topicPartitions = [{ topic: 'elected', partitions: [7] }];
  const response = await client.ask(ELECT_LEADERS, 1, { electionType: 0, topicPartitions, timeoutMs: 5_000 });
  expect(response.replicaElectionResults[0]?.partitionResult).toMatchObject([
    { partitionId: 7, errorCode: 3 },
  ]);
});

it('applies the topic creation settings, and warns about topics with two replicas', async () => {
  const strict = await startEmbeddedCluster({
    brokers: ['n1', 'n2'],
    autoCreateTopics: false,
    minReplicationFactor: 2,
  });
  onTestFinished(() => strict.close());
  const client = await open(strict);
  const sdk = await connect({ brokers: strict.brokers.map(({ address }) => address) });
  onTestFinished(() => sdk.close());
  const warnings = async () =>
    (await sdk.admin.describeHealth())
      .flatMap((each) => each.warnings)
      .filter((each) => each.includes('factor 2'));

  expect(await replicasOf(client, 'missing')).toEqual([]);
  expect(await create(client, 'manual', [[1]])).toBe(39);
  expect(await warnings()).toEqual([]);
  const { partitions } = await sdk.admin.createTopic('rounded', { replicationFactor: 1 });
  expect(partitions[0]?.replicas).toHaveLength(2);
  await expect.poll(warnings).toEqual([expect.stringContaining('topics with replication factor 2: 1;')]);
});
