import { afterEach, expect, it, vi } from 'vitest';
import { CHUNK_BYTES, WINDOW_BYTES_MIN } from '../../../src/broker/multiraft/replication-flow.js';
import { encodeRecordBatch } from '../../../src/records/batch-encode.js';
import { GroupLog } from '../../../src/storage/raft-log/group-log.js';
import { ask } from '../../service/tester.js';
import { MiniCluster } from '../mini-cluster.js';
import { createOrders, TOPIC } from '../orders-topic.js';

const PARTITIONS = Array.from({ length: 12 }, (_, partition) => partition);
const RECORD_BYTES = 50_000;
const BACKLOG_BYTES = 12 * PARTITIONS.length * RECORD_BYTES;

let cluster: MiniCluster;

afterEach(() => {
  cluster.close();
  vi.restoreAllMocks();
});

async function produce(partition: number): Promise<void> {
  const leader = await cluster.elected(TOPIC, partition);
  const batch = encodeRecordBatch([
    { key: undefined, value: new Uint8Array(RECORD_BYTES), headers: [], timestampMs: 1 },
  ]);
  await cluster.answer(
    ask(cluster.at(leader).broker).produce({ topic: TOPIC, partition, acks: 'all', batch }),
  );
}

/** Starts a cluster in which n3 is down and has missed `BACKLOG_BYTES`, mostly no longer in the leaders' memory. */
async function startWithBacklog(catchUpBytesPerSecond = 0): Promise<void> {
  cluster = new MiniCluster();
  cluster.catchUpBytesPerSecond = catchUpBytesPerSecond;
  for (const id of cluster.ids) await cluster.boot(id);
  await cluster.run(1_000);
  await createOrders(cluster, PARTITIONS.length);
  cluster.crash('n3');
  await cluster.run(100);
  for (let bytes = 0; bytes < BACKLOG_BYTES; bytes += RECORD_BYTES)
    await produce((bytes / RECORD_BYTES) % PARTITIONS.length);
  cluster.network.appendedBytes.clear();
}

function isCaughtUp(): boolean {
  return PARTITIONS.every((partition) => {
    const ends = cluster.members.map(
      ({ broker }) => broker.raftGroup(cluster.group(TOPIC, partition))?.raft.durableIndex,
    );
    return new Set(ends).size === 1;
  });
}

const sentBytes = (): number => cluster.network.appendedBytes.get('n3') ?? 0;

it('sends each missing byte once, reads nothing synchronously, and releases the window', async () => {
  await startWithBacklog();
  await cluster.boot('n3');
  await cluster.until(() => cluster.at('n3').broker.raftGroup(cluster.group(TOPIC, 11)) !== undefined);
  const synchronousReads = vi.spyOn(GroupLog.prototype, 'entries');
  await cluster.until(isCaughtUp);
  await cluster.run(100);
  expect(sentBytes() / BACKLOG_BYTES).toBeCloseTo(1, 1);
  expect(synchronousReads).not.toHaveBeenCalled();
  for (const { broker } of cluster.members) expect(broker.memory.budgets.replication.usedBytes).toBe(0);
});

it('shares one window between all partitions, and does not resend data that is only waiting for a disk', async () => {
  await startWithBacklog();
  await cluster.boot('n3');
  await cluster.until(() => sentBytes() > CHUNK_BYTES / 2);
  for (const disk of cluster.disks.values()) disk.holdSyncs = true;
  // A pending write on every broker makes this a cluster-wide stall, so the links stay up.
  void ask(cluster.at('n1').broker, 10_000)
    .createTopic({ topic: 'other' })
    .catch(() => undefined);
  await cluster.run(500);
  const before = sentBytes();
  await cluster.run(5_000);
  expect(cluster.at('n1').broker.isAlive('n3')).toBe(true);
  expect(sentBytes() - before).toBeLessThan(RECORD_BYTES);
  expect(before).toBeLessThanOrEqual(2 * (WINDOW_BYTES_MIN + CHUNK_BYTES));
});

it('throttles catch-up traffic, but not the commits of live traffic', async () => {
  await startWithBacklog(500_000);
  await cluster.boot('n3');
  await cluster.run(2_000);
  const startMs = cluster.clock.monotonicMs();
  await produce(0);
  expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(5);
  // Two leaders send at most 1 MB/s together, after an initial window each.
  expect(sentBytes()).toBeLessThan(0.8 * BACKLOG_BYTES);
  await cluster.until(isCaughtUp, 20_000);
});

it('continues the catch-up after the leader crashes', async () => {
  await startWithBacklog(500_000);
  await cluster.boot('n3');
  await cluster.run(1_000);
  cluster.crash('n1');
  await cluster.until(isCaughtUp, 30_000);
  await produce(0);
});
