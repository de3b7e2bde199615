import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../src/client/index.js';
import { OFFSET_FOR_LEADER_EPOCH } from '../../src/kafka/protocol/apis.js';
import { KAFKA_ERROR } from '../../src/kafka/protocol/error-codes.js';
import { startEmbeddedCluster } from '../../src/testing/embedded-cluster.js';
import { EVENTUALLY, open } from './groups/group-client.js';

it('OffsetForLeaderEpoch confirms a position from before a leader change, and only on the leader', async () => {
  const cluster = await startEmbeddedCluster({ brokers: ['n1', 'n2', 'n3'] });
  onTestFinished(() => cluster.close());
  const client = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
  onTestFinished(() => client.close());
  await client.admin.createTopic('orders', { partitions: 1 });
  const producer = client.producer();
  for (const value of ['a', 'b']) await producer.send('orders', { value });
  const brokerOf = (id: string) => cluster.brokers.find((broker) => broker.id === id)!;
  const ask = async (id: string, leaderEpoch: number, { currentLeaderEpoch = -1, partition = 0 } = {}) => {
    const topics = [{ topic: 'orders', partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }];
    const raw = await open(brokerOf(id).kafkaAddress);
    const response = await raw.ask(OFFSET_FOR_LEADER_EPOCH, 4, { replicaId: -1, topics });
    expect(response.topics).toMatchObject([{ topic: 'orders', partitions: [{ partition }] }]);
    const { errorCode, leaderEpoch: epoch, endOffset } = response.topics[0]!.partitions[0]!;
    return [errorCode, epoch, endOffset];
  };
  const orders = { topic: 'orders', partition: 0 };
  const old = await client.partitionLeader(orders);
  await brokerOf(old.leader).kill();
  const { leader, term } = await vi.waitFor(async () => {
    const found = await client.partitionLeader(orders);
    expect(found.term).toBeGreaterThan(old.term);
    return found;
  }, EVENTUALLY);
  expect(await ask(leader, old.term, { currentLeaderEpoch: term })).toEqual([0, old.term, 2]);
  await producer.send('orders', { value: 'c' });
  expect(await ask(leader, old.term)).toEqual([0, old.term, 2]);
  expect(await ask(leader, 0)).toEqual([0, 0, 0]);
  expect(await ask(leader, term)).toEqual([0, term, 3]);
  for (const unknown of [-1, term + 1]) expect(await ask(leader, unknown)).toEqual([0, -1, -1]);
  const follower = cluster.brokers.find(({ id }) => id !== leader && id !== old.leader)!;
  expect([
    await ask(leader, old.term, { currentLeaderEpoch: old.term }),
    await ask(leader, old.term, { currentLeaderEpoch: term + 1 }),
    await ask(leader, old.term, { partition: 1 }),
    await ask(follower.id, old.term),
    await ask(follower.id, old.term, { currentLeaderEpoch: old.term }),
  ]).toEqual([
    [KAFKA_ERROR.FENCED_LEADER_EPOCH, -1, -1],
    [KAFKA_ERROR.UNKNOWN_LEADER_EPOCH, -1, -1],
    [KAFKA_ERROR.UNKNOWN_TOPIC_OR_PARTITION, -1, -1],
    [KAFKA_ERROR.NOT_LEADER_OR_FOLLOWER, -1, -1],
    [KAFKA_ERROR.FENCED_LEADER_EPOCH, -1, -1],
  ]);
});
