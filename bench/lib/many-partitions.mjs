/**
 * Helpers for creating a topic with many partitions, restoring its preferred leaders and writing to each partition.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { BellwetherError } from '../../dist/src/client/index.js';
import { until } from './until.mjs';

/** Maximum number of concurrent calls. */
const IN_FLIGHT = 64;

/** Timeout for each call, including topic creation, in milliseconds. */
const TIMEOUT_MS = 30_000;

/** Maximum time to wait until all replicas are in sync, in milliseconds. */
const IN_SYNC_WITHIN_MS = 180_000;

/** Interval between metadata requests in milliseconds. It is long because the response is large. */
const LOOK_MS = 200;

/** @typedef {import('../../dist/src/client/index.js').BellwetherClient} Client */

/**
 * @typedef {object} Written
 * @property {number} partition
 * @property {string} value
 * @property {number} offset
 * @property {number} atMs Time of the acknowledgement, from `performance.now()`.
 */

/**
 * Creates the topic and waits until all replicas are in sync. Returns the elapsed time in milliseconds.
 *
 * @param {Client} client
 * @param {string} topic
 * @param {number} partitions
 */
export async function createMany(client, topic, partitions) {
  const startMs = performance.now();
  await client.admin.createTopic(topic, { partitions, replicationFactor: 3, timeoutMs: TIMEOUT_MS });
  await allInSync(client, topic, partitions);
  return performance.now() - startMs;
}

/**
 * @param {Client} client
 * @param {string} topic
 */
export async function partitionsOf(client, topic) {
  const { topics } = await client.metadata([topic], { timeoutMs: TIMEOUT_MS });
  return topics[0]?.partitions ?? [];
}

/**
 * Waits until every partition has a leader and all of its replicas are in sync.
 *
 * @param {Client} client
 * @param {string} topic
 * @param {number} count
 */
export async function allInSync(client, topic, count) {
  const isWhole = async () => {
    const partitions = await partitionsOf(client, topic);
    if (partitions.length === count && partitions.every(isInSync)) return true;
    await pause(LOOK_MS);
    return false;
  };
  await until(`all partitions of ${topic} are in sync`, isWhole, IN_SYNC_WITHIN_MS);
}

/** @param {{ leader: string | undefined, inSyncReplicas: readonly string[] }} partition */
function isInSync({ leader, inSyncReplicas }) {
  return leader !== undefined && leader !== '' && inSyncReplicas.length === 3;
}

/**
 * Transfers the leadership of every partition back to its preferred leader.
 *
 * @param {Client} client
 * @param {string} topic
 */
export async function leadAsCreated(client, topic) {
  const isAsCreated = async () => {
    const moved = (await partitionsOf(client, topic)).filter(
      ({ leader, replicas }) => leader !== replicas[0],
    );
    await inParallel(moved, async ({ partition, leader, replicas }) => {
      const request = { topic, partition, failedLeader: String(leader), target: replicas[0] };
      // Ignore failures. If the target does not catch up in time, the next poll retries the transfer.
      await client.partitionFailover(request, { timeoutMs: TIMEOUT_MS }).catch(() => undefined);
    });
    return moved.length === 0;
  };
  await until(`all partitions of ${topic} are led by their preferred leader`, isAsCreated, IN_SYNC_WITHIN_MS);
}

/**
 * Writes one record to each of the given partitions in random order, and retries each write until it is
 * acknowledged.
 *
 * @param {Client} client
 * @param {string} topic
 * @param {readonly number[]} numbers
 * @param {string} label Prefix that distinguishes these record values from those of other calls.
 * @returns {Promise<{ written: Written[], failedCalls: number }>}
 */
export async function writeOneToEach(client, topic, numbers, label) {
  /** @type {Written[]} */
  const written = [];
  let failedCalls = 0;
  await inParallel(shuffled(numbers), async (partition) => {
    for (let attempt = 0; ; attempt += 1) {
      const value = `${label} ${partition} ${attempt} `.padEnd(100, '.');
      try {
        const records = [{ value: Buffer.from(value) }];
        const { baseOffset } = await client.produce({ topic, partition }, records, { timeoutMs: TIMEOUT_MS });
        written.push({ partition, value, offset: baseOffset, atMs: performance.now() });
        return;
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        failedCalls += 1;
      }
    }
  });
  return { written, failedCalls };
}

/**
 * Fetches every acknowledged record and checks its value.
 *
 * @param {Client} client
 * @param {string} topic
 * @param {readonly Written[]} written
 * @throws Error if a record is not at its acknowledged offset.
 */
export async function verifyWritten(client, topic, written) {
  const decoder = new TextDecoder();
  await inParallel(written, async ({ partition, value, offset }) => {
    const { records } = await client.fetch({ topic, partition }, offset, { maxRecords: 1 });
    const [record] = records;
    if (record?.offset === offset && decoder.decode(record.value) === value) return;
    throw new Error(`the record acknowledged at offset ${offset} of ${topic}/${partition} is missing`);
  });
  return { acknowledged: written.length, acknowledged_missing: 0 };
}

/**
 * Calls `act` for each item, with at most `IN_FLIGHT` calls running concurrently.
 *
 * @template T
 * @param {readonly T[]} items
 * @param {(item: T) => Promise<void>} act
 */
export async function inParallel(items, act) {
  let taken = 0;
  const worker = async () => {
    for (let item = items[taken++]; item !== undefined; item = items[taken++]) await act(item);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
}

/** @param {readonly number[]} numbers */
function shuffled(numbers) {
  return numbers
    .map((number) => ({ number, key: Math.random() }))
    .sort((a, b) => a.key - b.key)
    .map(({ number }) => number);
}
