import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { ALTER_PARTITION_REASSIGNMENTS, DELETE_RECORDS } from '../../../src/kafka/protocol/admin-apis.js';
import { FETCH, LIST_OFFSETS, PRODUCE } from '../../../src/kafka/protocol/apis.js';
import { KAFKA_ERROR } from '../../../src/kafka/protocol/error-codes.js';
import { FIND_COORDINATOR, OFFSET_COMMIT } from '../../../src/kafka/protocol/group-apis.js';
import { stampMaxTimestamp } from '../../../src/records/batch-encode.js';
import { startEmbeddedCluster } from '../../../src/testing/embedded-cluster.js';
import { EVENTUALLY } from '../groups/group-client.js';
import { RawClient } from '../raw-client.js';

/** The largest int64 that a JavaScript number represents exactly. */
const HUGE = 2 ** 63 - 1024;
const name = 'orders';

let cluster: Awaited<ReturnType<typeof startEmbeddedCluster>>;
let client: Awaited<ReturnType<typeof connect>>;
let raw: RawClient;

beforeAll(async () => {
  cluster = await startEmbeddedCluster({ brokers: ['n1'] });
  client = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
  await client.admin.createTopic(name, { partitions: 1 });
  for (const value of ['a', 'b', 'c']) await client.produce({ topic: name, partition: 0 }, [{ value }]);
  raw = await RawClient.open(cluster.brokers[0]!.kafkaAddress);
});

afterAll(async () => {
  raw.close();
  await client.close();
  await cluster.close();
});

async function fetchAt(fetchOffset: number) {
  const partition = {
    partition: 0,
    currentLeaderEpoch: -1,
    fetchOffset,
    lastFetchedEpoch: -1,
    logStartOffset: HUGE,
    partitionMaxBytes: 1,
  };
  const { responses } = await raw.ask(FETCH, 11, {
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: name, topicId: '', partitions: [partition] }],
    forgottenTopicsData: [],
    rackId: '',
  });
  return responses[0]!.partitions[0]!;
}

async function produce(records: Uint8Array) {
  const topics = [{ name, partitions: [{ index: 0, records }] }];
  return (await raw.ask(PRODUCE, 9, { acks: -1, timeoutMs: 10_000, topics })).responses[0]!.partitions[0]!;
}

async function deleteBefore(offset: number) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }];
  return (await raw.ask(DELETE_RECORDS, 2, { topics, timeoutMs: 10_000 })).topics[0]!.partitions[0]!
    .errorCode;
}

it('ListOffsets finds no record for a timestamp above 2^53', async () => {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: HUGE }];
  const { topics } = await raw.ask(LIST_OFFSETS, 7, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name, partitions }],
  });
  expect(topics[0]!.partitions).toMatchObject([{ errorCode: 0, offset: -1, timestamp: -1 }]);
});

it('an offset above 2^53 is out of range in Fetch and DeleteRecords', async () => {
  expect((await fetchAt(HUGE)).errorCode).toBe(KAFKA_ERROR.OFFSET_OUT_OF_RANGE);
  expect(await deleteBefore(HUGE)).toBe(KAFKA_ERROR.OFFSET_OUT_OF_RANGE);
});

it('OffsetCommit stores only safe integers', async () => {
  await client.admin.createTopic('commits', { partitions: 4 });
  const partitions = [HUGE, 2 ** 53, -HUGE, Number.MAX_SAFE_INTEGER].map(
    (committedOffset, partitionIndex) => ({
      partitionIndex,
      committedOffset,
      committedLeaderEpoch: -1,
    }),
  );
  await raw.ask(FIND_COORDINATOR, 1, { key: 'billing', keyType: 0, coordinatorKeys: [] });
  await expect
    .poll(async () => {
      const { topics } = await raw.ask(OFFSET_COMMIT, 4, {
        groupId: 'billing',
        generationId: -1,
        memberId: '',
        retentionTimeMs: HUGE,
        topics: [{ name: 'commits', partitions }],
      });
      return topics[0]!.partitions.map(({ errorCode }) => errorCode);
    }, EVENTUALLY)
    .toEqual([1, 1, 1, 0]);
});

it('Produce rejects a timestamp above 2^53', async () => {
  const batch = Buffer.concat((await fetchAt(2)).records);
  // The base timestamp is at byte 27 of the batch header. Stamping the maximum timestamp updates the checksum.
  batch.writeBigInt64BE(2n ** 63n - 1n, 27);
  stampMaxTimestamp(batch, 1);
  expect(await produce(batch)).toMatchObject({
    errorCode: KAFKA_ERROR.INVALID_RECORD,
    errorMessage: expect.stringMatching(/timestamp/i) as string,
  });
});

it('Produce reports the log start offset', async () => {
  const batch = Buffer.concat((await fetchAt(2)).records);
  batch.writeBigInt64BE(0n);
  expect(await produce(batch)).toMatchObject({ errorCode: 0, baseOffset: 3, logStartOffset: 0 });
  expect(await deleteBefore(2)).toBe(0);
  expect(await produce(batch)).toMatchObject({ errorCode: 0, baseOffset: 4, logStartOffset: 2 });
});

it.each([
  ['a cancellation without a reassignment', undefined, KAFKA_ERROR.NO_REASSIGNMENT_IN_PROGRESS],
  ['an unknown broker', [9], KAFKA_ERROR.INVALID_REPLICA_ASSIGNMENT],
])('AlterPartitionReassignments rejects %s', async (_, replicas, errorCode) => {
  const topics = [{ name, partitions: [{ partitionIndex: 0, replicas }] }];
  const { responses } = await raw.ask(ALTER_PARTITION_REASSIGNMENTS, 0, {
    allowReplicationFactorChange: true,
    timeoutMs: 10_000,
    topics,
  });
  expect(responses[0]!.partitions).toMatchObject([{ errorCode }]);
});
