import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { connect } from '../../../src/client/index.js';
import * as apis from '../../../src/kafka/protocol/admin-apis.js';
import { KAFKA_ERROR } from '../../../src/kafka/protocol/error-codes.js';
import { startEmbeddedCluster } from '../../../src/testing/embedded-cluster.js';
import { EVENTUALLY } from '../groups/group-client.js';
import { RawClient } from '../raw-client.js';

let cluster: Awaited<ReturnType<typeof startEmbeddedCluster>>;
let brokers: RawClient[];

beforeAll(async () => {
  cluster = await startEmbeddedCluster({ brokers: ['n1', 'n2', 'n3'] });
  const client = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
  for (const topic of ['b', 'a'])
    await client.admin.createTopic(topic, { partitions: 3, replicationFactor: 3 });
  await client.close();
  brokers = await Promise.all(cluster.brokers.map(({ kafkaAddress }) => RawClient.open(kafkaAddress)));
});

afterAll(async () => {
  for (const broker of brokers) broker.close();
  await cluster.close();
});

it.each([1, 2, 3, 6])('DescribeTopicPartitions returns each partition once in pages of %i', async (limit) => {
  for (const topics of [[], [{ name: 'b' }, { name: 'a' }]]) {
    const seen: string[] = [];
    let cursor: { topicName: string; partitionIndex: number } | undefined;
    do {
      const page = await brokers[0]!.ask(apis.DESCRIBE_TOPIC_PARTITIONS, 0, {
        topics,
        responsePartitionLimit: limit,
        cursor,
      });
      const partitions = page.topics.flatMap(({ name, partitions }) =>
        partitions.map((each) => `${name}${each.partitionIndex}`),
      );
      expect(partitions.length).toBeLessThanOrEqual(limit);
      seen.push(...partitions.filter((each) => !each.startsWith('__')));
      cursor = page.nextCursor;
    } while (cursor !== undefined);
    expect(seen).toEqual(['a0', 'a1', 'a2', 'b0', 'b1', 'b2']);
  }
});

it('every broker describes the same quorum', async () => {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  await vi.waitFor(async () => {
    const views = await Promise.all(
      brokers.map(
        async (each) => (await each.ask(apis.DESCRIBE_QUORUM, 2, { topics })).topics[0]!.partitions[0]!,
      ),
    );
    const { leaderId } = views[0]!;
    for (const view of views)
      expect(view).toMatchObject({
        errorCode: 0,
        leaderId,
        currentVoters: [1, 2, 3].map((replicaId) => ({ replicaId })),
      });
    for (const { logEndOffset } of views[leaderId - 1]!.currentVoters)
      expect(logEndOffset).toBeGreaterThan(0);
  }, EVENTUALLY);
});

it('every replica reports only the requested partition, and accepts its own log directory', async () => {
  for (const broker of brokers) {
    await vi.waitFor(async () => {
      const { results } = await broker.ask(apis.DESCRIBE_LOG_DIRS, 4, {
        topics: [{ topic: 'a', partitions: [1] }],
      });
      expect(results).toMatchObject([
        { logDir: '/data', topics: [{ name: 'a', partitions: [{ partitionIndex: 1 }] }] },
      ]);
    }, EVENTUALLY);
    const dirs = ['/data', '/other'].map((path) => ({ path, topics: [{ name: 'a', partitions: [1, 7] }] }));
    const { results } = await broker.ask(apis.ALTER_REPLICA_LOG_DIRS, 2, { dirs });
    const { NONE, REPLICA_NOT_AVAILABLE, LOG_DIR_NOT_FOUND } = KAFKA_ERROR;
    expect(results.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))).toEqual([
      NONE,
      REPLICA_NOT_AVAILABLE,
      LOG_DIR_NOT_FOUND,
      LOG_DIR_NOT_FOUND,
    ]);
  }
});

it('AlterPartitionReassignments v1 can forbid a change of the replication factor', async () => {
  const reassign = async (version: number, replicas: number[]) => {
    const topics = [{ name: 'b', partitions: [{ partitionIndex: 0, replicas }] }];
    const request = { timeoutMs: 10_000, allowReplicationFactorChange: false, topics };
    return (await brokers[0]!.ask(apis.ALTER_PARTITION_REASSIGNMENTS, version, request)).responses[0]!
      .partitions[0]!.errorCode;
  };
  expect(await reassign(1, [1])).toBe(KAFKA_ERROR.INVALID_REPLICATION_FACTOR);
  expect(await reassign(1, [3, 2, 1])).toBe(KAFKA_ERROR.NONE);
  expect(await reassign(0, [1])).toBe(KAFKA_ERROR.NONE);
});
