// Creates the data directories of a cluster by running a representative workload, and describes the data that a
// later release must be able to read from them.
import { existsSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { pack } from './archive.mjs';
import { defineBrokers, IDS, until } from './brokers.mjs';
import { describe } from './found.mjs';
import { recordWriter } from './records.mjs';

/** Topic config that disables time-based retention. */
const KEPT = { retention_ms: -1 };

/** A disk reserve larger than any disk. A broker started with it immediately copies its journal to segments. */
const ALL_BYTES = String(1e14);

/** @returns The state that a later release must read from the data directories under `data`. */
export async function writeData(checkout, data) {
  const brokers = await defineBrokers(checkout, data);
  const writer = recordWriter(brokers.client);
  try {
    await startAll(brokers);
    await writeTopics(brokers.client, writer);
    await useGroups(brokers.client);
    await moveLeaders(brokers, writer);
    await replaceDisk(brokers);
    await writer.write('orders', 1, 'gzip', 40);
    await sealJournals(brokers, data);
    await startAll(brokers);
    await writeTail(brokers.client, writer);
    await brokers.ready();
    return await describe(brokers.client, writer.written);
  } finally {
    await brokers.close();
  }
}

/**
 * Archives the data directories, excluding sockets and ballast files. A ballast file holds tens of megabytes of
 * zeros, and the broker recreates it if it is missing.
 */
export function packData(data, file) {
  const entries = readdirSync(data, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile() && entry.name !== 'ballast');
  const paths = files.map(({ parentPath, name }) => relative(data, join(parentPath, name)));
  pack(data, paths.sort(), file);
}

async function startAll(brokers, ...flags) {
  for (const id of IDS) brokers.start(id, ...flags);
  await brokers.ready();
}

async function writeTopics(client, { write }) {
  const { admin } = client;
  await admin.createTopic('orders', { partitions: 3, config: { ...KEPT, min_insync_replicas: 2 } });
  await admin.createTopic('audit', { replicationFactor: 2, config: { ...KEPT, segment_bytes: 1_048_576 } });
  await admin.createTopic('prices', { config: { cleanup_policy: 1 } });
  await admin.createTopic('empty');
  await admin.createTopic('deleted', { config: KEPT });
  for (const how of ['alone', 'plain', 'gzip']) {
    for (const partition of [0, 1]) await write('orders', partition, how, 12);
    await write('audit', 0, how, 6);
    await write('deleted', 0, how, 1);
  }
  await write('prices', 0, 'keyed', 12);
  await admin.deleteRecords({ topic: 'orders', partition: 0 }, 15);
  await client.commitOffsets('billing', [
    { topic: 'orders', partition: 0, offset: 20 },
    { topic: 'audit', partition: 0, offset: 3 },
  ]);
  await client.commitOffsets('shipping', [{ topic: 'orders', partition: 0, offset: 16 }], { generation: 4 });
}

/** Creates a user with a grant and a token, and a consumer group with broker-assigned partitions. */
async function useGroups(client) {
  const { admin } = client;
  await admin.addUser('billing', { bytesPerSecond: 1_000_000 });
  await admin.grant('billing', [{ right: 'read', name: 'orders' }]);
  await admin.createToken('billing');
  const member = client.consumer({ topics: ['orders'], group: 'team', fallback: 'earliest' });
  let count = 0;
  for await (const _ of member) if ((count += 1) === 10) break;
  await member.close();
}

/** Changes a partition's leader in four ways: leadership transfer, PartitionFailover, SIGTERM and SIGKILL. */
async function moveLeaders(brokers, { write }) {
  const { client } = brokers;
  const ref = { topic: 'orders', partition: 0 };
  const leader = async () => (await client.partitionLeader(ref)).leader;
  await client.admin.transferLeadership(ref);
  await client.partitionFailover({ ...ref, failedLeader: await leader() });
  for (const signal of ['SIGTERM', 'SIGKILL']) {
    await write('orders', 0, 'plain', 2);
    const id = await leader();
    await brokers.end(id, signal);
    await write('orders', 0, 'plain', 2);
    brokers.start(id);
    await brokers.ready();
  }
}

/** Wipes the data directory of broker n3 and has the broker rejoin as a replacement. */
async function replaceDisk(brokers) {
  const { admin } = brokers.client;
  await brokers.end('n3', 'SIGKILL');
  await until('n3 has the status JOINING', async () => {
    // The controller rejects the replacement until it has detected that n3 is down.
    if ((await statusOf(admin, 'n3')) !== 'JOINING') await admin.replaceBroker('n3');
    return (await statusOf(admin, 'n3')) === 'JOINING';
  });
  brokers.wipe('n3');
  brokers.start('n3');
  await until('n3 has the status ACTIVE', async () => (await statusOf(admin, 'n3')) === 'ACTIVE');
  await allInPlace(admin);
}

async function allInPlace(admin) {
  await until('all reassignments have completed', async () => (await admin.listReassignments()).length === 0);
}

async function statusOf(admin, id) {
  return (await admin.listBrokers()).find((broker) => broker.id === id)?.status;
}

/**
 * Forces every broker to copy its journal to segments and write a checkpoint, which normally happens only after
 * many megabytes of writes.
 */
async function sealJournals(brokers, data) {
  const restart = async (...flags) => {
    await Promise.all(IDS.map((id) => brokers.end(id, 'SIGINT')));
    if (flags.length > 0) await startAll(brokers, ...flags);
  };
  await restart('--disk-reserve-bytes', ALL_BYTES);
  await until('every broker has segments and a checkpoint', async () =>
    IDS.every(
      (id) =>
        existsSync(join(data, id, 'journal/checkpoint')) &&
        readdirSync(join(data, id, 'segments')).length > 4,
    ),
  );
  await restart();
}

/** Writes data after the checkpoint, so that it exists only in the journal. */
async function writeTail(client, { write }) {
  await client.admin.deleteTopic('deleted');
  await client.admin.reassignPartition({ topic: 'audit', partition: 0 }, ['n3', 'n1']);
  await allInPlace(client.admin);
  for (const partition of [0, 1]) await write('orders', partition, 'plain', 6);
  await write('audit', 0, 'gzip', 6);
  await client.admin.deleteRecords({ topic: 'orders', partition: 1 }, 5);
  await client.admin.alterTopicConfig('orders', { set: { retention_bytes: 1_000_000_000 } });
  await client.commitOffsets('shipping', [{ topic: 'orders', partition: 1, offset: 7 }], { generation: 5 });
}
