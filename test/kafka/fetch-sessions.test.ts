import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { PartitionHost } from '../../src/broker/partition/partition-host.js';
import { type BellwetherClient, connect } from '../../src/client/index.js';
import { FETCH } from '../../src/kafka/protocol/apis.js';
import { KAFKA_ERROR } from '../../src/kafka/protocol/error-codes.js';
import { ReadSet } from '../../src/service/records/read-set.js';
import { MemoryBudget } from '../../src/base/memory-pool.js';
import { type EmbeddedCluster, startEmbeddedCluster } from '../../src/testing/embedded-cluster.js';
import { EVENTUALLY, open } from './groups/group-client.js';

let cluster: EmbeddedCluster;
let client: BellwetherClient;
let topicCount = 0;

beforeAll(async () => {
  cluster = await startEmbeddedCluster({ brokers: ['n1', 'n2', 'n3'] });
  client = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
});

afterAll(async () => {
  await client.close();
  await cluster.close();
});

/** Creates a topic whose three partitions are led by n1, and a fetcher that is connected to n1. */
async function setUp() {
  const topic = `t${String((topicCount += 1))}`;
  await client.admin.createTopic(topic, { partitions: 3 });
  const moveTo = (target: string, partition: number) =>
    vi.waitFor(() => client.admin.transferLeadership({ topic, partition }, { target }), EVENTUALLY);
  for (const partition of [0, 1, 2]) await moveTo('n1', partition);
  const raw = await open(cluster.brokers[0]!.kafkaAddress);
  let sessionId = 0;
  /** Resolves with the error code, or with [partition, error code, high watermark, has records] for each partition. */
  const fetch = async (sessionEpoch: number, offsets: Record<number, number> = {}, fields: object = {}) => {
    const partitions = Object.entries(offsets).map(([partition, fetchOffset]) => ({
      partition: Number(partition),
      fetchOffset,
      currentLeaderEpoch: -1,
      logStartOffset: -1,
      partitionMaxBytes: 1_000,
    }));
    const limits = { replicaId: -1, maxWaitMs: 0, minBytes: 1, maxBytes: 10_000, isolationLevel: 0 };
    const topics = partitions.length === 0 ? [] : [{ topic, partitions }];
    const request = { ...limits, sessionId, sessionEpoch, topics, forgottenTopicsData: [], rackId: '' };
    const response = await raw.ask(FETCH, 11, { ...request, ...fields });
    if (response.errorCode !== KAFKA_ERROR.NONE) return response.errorCode;
    ({ sessionId } = response);
    return response.responses.flatMap((each) =>
      each.partitions.map((one) => [
        one.partitionIndex,
        one.errorCode,
        one.highWatermark,
        one.records.some((piece) => piece.length > 0),
      ]),
    );
  };
  const produce = (partition: number) => client.produce({ topic, partition }, [{ value: 'x' }]);
  return { topic, raw, fetch, produce, moveTo, sessionId: () => sessionId };
}

const ALL = { 0: 0, 1: 0, 2: 0 };
const EMPTY = [0, 1, 2].map((partition) => [partition, 0, 0, false]);
/** The broker limits the wait only if `minBytes` is 1. */
const WAITING = { maxWaitMs: 60_000, minBytes: 2 };

it('an incremental fetch returns only changed partitions, until the client moves on or forgets them', async () => {
  const { topic, fetch, produce } = await setUp();
  expect(await fetch(0, ALL)).toEqual(EMPTY);
  expect(await fetch(1)).toEqual([]);
  const waiting = fetch(2, {}, WAITING);
  await produce(1);
  expect(await waiting).toEqual([[1, 0, 1, true]]);
  expect(await fetch(3)).toEqual([[1, 0, 1, true]]);
  expect(await fetch(4, { 1: 1 })).toEqual([]);
  await produce(2);
  expect(await fetch(5, {}, { forgottenTopicsData: [{ topic, partitions: [2] }] })).toEqual([]);
  expect(await fetch(6, { 2: 1 })).toEqual([[2, 0, 1, false]]);
});

it('partitions take turns when a response has room for only one', async () => {
  const { fetch, produce } = await setUp();
  for (const partition of [0, 1, 2]) await produce(partition);
  const served = [];
  for (let epoch = 0; epoch < 4; epoch++) {
    const response = await fetch(epoch, epoch === 0 ? ALL : {}, { maxBytes: 1 });
    served.push((response as unknown[][]).filter((each) => each[3]).map(([partition]) => partition));
  }
  expect(served).toEqual([[0], [1], [2], [0]]);
});

it.each([0, -1])('a fetch after one with epoch %i does not resolve idle partitions again', async (epoch) => {
  const { fetch, produce } = await setUp();
  const watch = vi.spyOn(ReadSet.prototype, 'watch');
  onTestFinished(() => watch.mockRestore());
  await fetch(epoch, ALL);
  let next = 1;
  // A metadata change, such as the record of a leadership transfer, makes the broker check all partitions once.
  await vi.waitFor(async () => {
    await produce(1);
    watch.mockClear();
    await (epoch === 0 ? fetch(next++) : fetch(-1, ALL));
    expect(new Set(watch.mock.calls.map(([cursor]) => cursor.request.partition))).toEqual(new Set([1]));
  }, EVENTUALLY);
});

it('a full fetch without a session reports every requested partition, and no other', async () => {
  const { fetch, produce, sessionId } = await setUp();
  expect(await fetch(-1, ALL)).toEqual(EMPTY);
  await produce(0);
  await produce(2);
  expect(await fetch(-1, { 1: 0, 2: 0 })).toEqual([EMPTY[1], [2, 0, 1, true]]);
  expect(sessionId()).toBe(0);
});

it('a leader change ends the wait, and the partition is served again when the leader returns', async () => {
  const { fetch, produce, moveTo } = await setUp();
  await fetch(0, ALL);
  const waiting = fetch(1, {}, WAITING);
  await moveTo('n2', 1);
  const moved = [[1, KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER, -1, false]];
  expect(await waiting).toEqual(moved);
  await produce(1);
  expect(await fetch(2)).toEqual(moved);
  await moveTo('n1', 1);
  expect(await fetch(3, {}, WAITING)).toEqual([[1, 0, 1, true]]);
});

it.each([
  { minBytes: 1, isLimited: true },
  { minBytes: 2, isLimited: false },
])('with minBytes $minBytes, the broker limits the wait: $isLimited', async ({ minBytes, isLimited }) => {
  const { fetch, produce } = await setUp();
  const wait = vi.spyOn(ReadSet.prototype, 'waitForChange');
  onTestFinished(() => wait.mockRestore());
  const waiting = fetch(-1, ALL, { ...WAITING, minBytes });
  await vi.waitFor(() => expect(wait).toHaveBeenCalled(), EVENTUALLY);
  expect(wait.mock.calls[0]![1] <= 10_000).toBe(isLimited);
  await produce(0);
  await waiting;
});

it('the deletion of the topic ends the wait', async () => {
  const { topic, fetch } = await setUp();
  await fetch(0, { 0: 0 });
  const waiting = fetch(1, {}, WAITING);
  await client.admin.deleteTopic(topic);
  expect(await waiting).toEqual([[0, KAFKA_ERROR.UNKNOWN_TOPIC_OR_PARTITION, -1, false]]);
});

it('rejects a wrong epoch, and a session that was closed, evicted or created on another connection', async () => {
  const { fetch, sessionId } = await setUp();
  await fetch(0, ALL);
  const first = sessionId();
  expect(await fetch(2)).toBe(KAFKA_ERROR.INVALID_FETCH_SESSION_EPOCH);
  expect(await (await setUp()).fetch(1, {}, { sessionId: first })).toBe(
    KAFKA_ERROR.FETCH_SESSION_ID_NOT_FOUND,
  );
  expect(await fetch(1)).toEqual([]);
  for (let i = 0; i < 4; i++) await fetch(0, ALL, { sessionId: 0 });
  expect(await fetch(2, {}, { sessionId: first })).toBe(KAFKA_ERROR.FETCH_SESSION_ID_NOT_FOUND);
  const last = sessionId();
  await fetch(-1);
  expect(await fetch(1, {}, { sessionId: last })).toBe(KAFKA_ERROR.FETCH_SESSION_ID_NOT_FOUND);
});

it('stops watching the partitions when the connection closes', async () => {
  const { raw, fetch } = await setUp();
  const { onChanged } = PartitionHost.prototype;
  let watching = 0;
  const spy = vi.spyOn(PartitionHost.prototype, 'onChanged').mockImplementation(function (woken) {
    const stop = onChanged.call(this, woken);
    watching += 1;
    return () => {
      watching -= 1;
      stop();
    };
  });
  onTestFinished(() => spy.mockRestore());
  await fetch(-1, ALL);
  await fetch(0, ALL);
  expect(watching).toBe(6);
  raw.close();
  await vi.waitFor(() => expect(watching).toBe(0), EVENTUALLY);
});

it('creates no session while the broker has no room for its partitions', async () => {
  const { fetch, sessionId } = await setUp();
  const { retain } = ReadSet.prototype;
  const spy = vi.spyOn(ReadSet.prototype, 'retain').mockImplementation(function () {
    retain.call(this, new MemoryBudget(3 * 1024));
  });
  onTestFinished(() => spy.mockRestore());
  expect(await fetch(0, ALL)).toEqual(EMPTY);
  expect(sessionId()).toBe(0);
  await fetch(0, { 0: 0, 1: 0 });
  expect(await fetch(1, { 2: 0 })).toEqual([EMPTY[2]]);
  expect(await fetch(2)).toBe(KAFKA_ERROR.FETCH_SESSION_ID_NOT_FOUND);
});
