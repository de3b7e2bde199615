import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../src/client/index.js';
import {
  ALTER_CONFIGS,
  DELETE_RECORDS,
  DESCRIBE_CONFIGS,
  INCREMENTAL_ALTER_CONFIGS,
} from '../../src/kafka/protocol/admin-apis.js';
import { PRODUCE } from '../../src/kafka/protocol/apis.js';
import { CREATE_TOPICS } from '../../src/kafka/protocol/topic-apis.js';
import { encodeRecordBatch } from '../../src/records/batch-encode.js';
import { type EmbeddedCluster, startEmbeddedCluster } from '../../src/testing/embedded-cluster.js';
import { RawClient } from './raw-client.js';

const [TOPIC, BROKER] = [2, 4];
const [SET, DELETE] = [0, 1];
const [INVALID_TIMESTAMP, INVALID_CONFIG] = [32, 40];
const LONG_MAX = '9223372036854775807';

type Configs = Record<string, string>;

let cluster: EmbeddedCluster;

beforeAll(async () => {
  cluster = await startEmbeddedCluster({ brokers: ['n1'] });
});

afterAll(() => cluster.close());

const listOf = (configs: Configs) => Object.entries(configs).map(([name, value]) => ({ name, value }));

function overridesOf(
  configs: readonly { name: string; value?: string | undefined; configSource: number }[] = [],
) {
  return Object.fromEntries(
    configs.filter((each) => each.configSource === 1).map(({ name, value }) => [name, value]),
  );
}

async function open(topic: string, { brokers } = cluster) {
  const client = await RawClient.open(brokers[0]?.kafkaAddress ?? '');
  const sdk = await connect({ brokers: [brokers[0]?.address ?? ''] });
  onTestFinished(() => client.close());
  onTestFinished(() => sdk.close());
  const resource = { resourceType: TOPIC, resourceName: topic };
  return {
    client,
    sdk,
    async create(configs: Configs) {
      const topics = [
        { name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: listOf(configs) },
      ];
      return (await client.ask(CREATE_TOPICS, 7, { topics, timeoutMs: 10_000, validateOnly: false }))
        .topics[0];
    },
    async alter(set: Configs, deleted: readonly string[] = [], target = resource) {
      const configs = [
        ...listOf(set).map((each) => ({ ...each, configOperation: SET })),
        ...deleted.map((name) => ({ name, value: undefined, configOperation: DELETE })),
      ];
      const request = { resources: [{ ...target, configs }], validateOnly: false };
      return (await client.ask(INCREMENTAL_ALTER_CONFIGS, 1, request)).responses[0]?.errorCode;
    },
    async overrides() {
      const resources = [{ ...resource, configurationKeys: undefined }];
      const request = { resources, includeSynonyms: false, includeDocumentation: false };
      return overridesOf((await client.ask(DESCRIBE_CONFIGS, 1, request)).results[0]?.configs);
    },
    async produce(timestamps: readonly number[], bytes = 1) {
      const records = encodeRecordBatch(
        timestamps.map((timestampMs) => ({
          key: undefined,
          value: Buffer.alloc(bytes),
          headers: [],
          timestampMs,
        })),
      );
      const topics = [{ name: topic, partitions: [{ index: 0, records }] }];
      return (await client.ask(PRODUCE, 9, { acks: -1, timeoutMs: 5_000, topics })).responses[0]
        ?.partitions[0];
    },
  };
}

it('returns configs as they were given, until they are replaced or deleted', async () => {
  const topic = await open('given');
  const configs = {
    'cleanup.policy': 'delete,compact',
    'compression.type': 'lz4',
    'max.message.bytes': '1048588',
    'min.cleanable.dirty.ratio': '0.001',
    'retention.ms': LONG_MAX,
    'segment.bytes': '1048576',
  };
  expect(overridesOf((await topic.create(configs))?.configs)).toEqual(configs);
  expect(await topic.overrides()).toEqual(configs);
  const described = await topic.sdk.admin.describeTopic('given');
  expect(described.config.find(({ name }) => name === 'retention_ms')?.value).toBe(Number.MAX_SAFE_INTEGER);
  expect(described.textConfig).toMatchObject({ 'retention.ms': LONG_MAX, 'compression.type': 'lz4' });

  await topic.sdk.admin.alterTopicConfig('given', {
    set: { retention_ms: 5, 'segment.ms': '10' },
    reset: ['min_cleanable_dirty_percent', 'compression.type'],
  });
  expect(await topic.alter({}, ['cleanup.policy', 'max.message.bytes', 'remote.storage.enable'])).toBe(0);
  expect(await topic.overrides()).toEqual({
    'retention.ms': '5',
    'segment.bytes': '1048576',
    'segment.ms': '10',
  });

  const resources = [{ resourceType: TOPIC, resourceName: 'given', configs: listOf({ 'flush.ms': '1' }) }];
  await topic.client.ask(ALTER_CONFIGS, 1, { resources, validateOnly: false });
  expect(await topic.overrides()).toEqual({ 'flush.ms': '1' });
});

it.each<Configs>([
  { 'compression.type': 'nonsense' },
  { 'compression.gzip.level': '0' },
  { 'segment.ms': 'abc' },
  { 'retention.ms': '9223372036854775808' },
  { 'cleanup.policy': '1' },
  { 'leader.replication.throttled.replicas': '1' },
  { 'remote.storage.enable': 'true' },
  { 'unclean.leader.election.enable': 'true' },
  { 'min.compaction.lag.ms': '2', 'max.compaction.lag.ms': '1' },
  { constructor: '1' },
])('rejects %o', async (configs) => {
  expect((await (await open('invalid')).create(configs))?.errorCode).toBe(INVALID_CONFIG);
});

it('accepts replication throttles, but no other broker config', async () => {
  const topic = await open('throttled');
  await topic.create({});
  const broker = { resourceType: BROKER, resourceName: '1' };
  expect(await topic.alter({ 'leader.replication.throttled.replicas': '0:1,0:2' })).toBe(0);
  expect(
    await topic.alter(
      { 'leader.replication.throttled.rate': '9' },
      ['follower.replication.throttled.rate'],
      broker,
    ),
  ).toBe(0);
  expect(await topic.alter({ 'log.retention.ms': '9' }, [], broker)).toBe(INVALID_CONFIG);
});

it('rejects a batch with a timestamp outside the bounds, unless the topic uses LogAppendTime', async () => {
  const topic = await open('bounded');
  await topic.create({});
  const [now, day] = [Date.now(), 86_400_000];
  expect((await topic.produce([1, now + day]))?.errorCode).toBe(0);
  await topic.alter({
    'message.timestamp.before.max.ms': '3600000',
    'message.timestamp.after.max.ms': '3600000',
  });
  expect((await topic.produce([now, now - day]))?.errorCode).toBe(INVALID_TIMESTAMP);
  expect((await topic.produce([now, now + day]))?.errorCode).toBe(INVALID_TIMESTAMP);
  const records = [{ value: 'a'.repeat(1_000), timestampMs: now - day }];
  const compressed = topic.sdk.produce({ topic: 'bounded', partition: 0 }, records, { compression: 'gzip' });
  await expect(compressed).rejects.toThrow('message.timestamp.before.max.ms');
  expect(await topic.produce([now])).toMatchObject({ errorCode: 0, baseOffset: 2 });
  await topic.alter({ 'message.timestamp.type': 'LogAppendTime' });
  expect((await topic.produce([1]))?.errorCode).toBe(0);
});

it("caps max.message.bytes at the broker's batch limit", async () => {
  const topic = await open('large');
  await topic.create({ 'max.message.bytes': '10000000' });
  expect((await topic.produce([1], 1_048_576))?.errorCode).toBe(10);
});

it('deletes records only if the cleanup policy includes delete', async () => {
  const topic = await open('compacted');
  await topic.create({ 'cleanup.policy': 'compact' });
  const deleteRecords = async () => {
    const topics = [{ name: 'compacted', partitions: [{ partitionIndex: 0, offset: -1 }] }];
    return (await topic.client.ask(DELETE_RECORDS, 1, { topics, timeoutMs: 5_000 })).topics[0]?.partitions[0]
      ?.errorCode;
  };
  expect(await deleteRecords()).toBe(44);
  await topic.alter({ 'cleanup.policy': 'compact,delete' });
  expect(await deleteRecords()).toBe(0);
});

it('stores no text configs at feature level 2', async () => {
  const old = await startEmbeddedCluster({ brokers: ['n1'], featureLevel: 2 });
  onTestFinished(() => old.close());
  const topic = await open('old', old);
  expect((await topic.create({ 'segment.ms': '1', 'cleanup.policy': 'delete,compact' }))?.errorCode).toBe(0);
  expect(await topic.alter({ 'flush.ms': '1' }, ['segment.ms'])).toBe(0);
  expect(await topic.overrides()).toEqual({ 'cleanup.policy': 'compact,delete' });
  await expect(topic.sdk.admin.alterTopicConfig('old', { set: { 'segment.ms': '1' } })).rejects.toMatchObject(
    {
      reason: 'FEATURE_LEVEL_TOO_LOW',
    },
  );
});
