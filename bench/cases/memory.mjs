/**
 * The `memory` benchmark case. Checks whether broker memory grows under full load with a paused follower and a
 * stalled consumer.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { BellwetherError } from '../../dist/src/client/index.js';
import { allInSync, partitionsOf } from '../lib/many-partitions.mjs';
import { brokerRow, diskNote, ranOutNote, verdictNote } from '../lib/memory-report.mjs';
import { ResourceSampler } from '../lib/resource-sampler.mjs';
import { until } from '../lib/until.mjs';

const TOPIC = 'memory';
const PARTITIONS = 6;
const VALUE_BYTES = 1000;

/** Number of records per `sendAll` call. `CALLS` is the number of concurrent calls. */
const RECORDS_PER_CALL = 500;
const CALLS = 16;

/** Backoff after a failed call, in milliseconds. */
const FAILED_PAUSE_MS = 50;

/** Retention size of each partition. A replica can exceed it by the data written between two retention checks. */
const RETENTION_BYTES = 256 * 1024 * 1024;
const SEGMENT_BYTES = 32 * 1024 * 1024;
const RETENTION_CHECK_MS = 2000;

/**
 * The broker that leads no partitions. It is paused from `STOPPED_FROM` to `STOPPED_UNTIL`, as fractions of the
 * run.
 */
const FOLLOWER = 'n3';
const STOPPED_FROM = 0.4;
const STOPPED_UNTIL = 0.6;

/** Interval for polling whether the follower has rejoined the in-sync replicas, in seconds. */
const LOOK_SECONDS = 0.5;

/** Minimum free disk space in bytes. The run stops early if less is available. */
const FREE_BYTES_MIN = 5_000_000_000;

/** Threshold above which the report flags a broker's resident memory, in MiB. The broker does not enforce it. */
const RESIDENT_MIB_MAX = 512;

/** @type {import('../lib/context.mjs').Case} */
export const memory = {
  brokers: { balanced: false, flags: ['--retention-check-ms', String(RETENTION_CHECK_MS)] },
  onRequest: true,
  seconds: 600,
  async run({ processes, folder, seconds, progress }) {
    const client = await processes.client();
    await createTopic(client);
    const reader = await stopReading(await processes.client());
    const endOfRun = new AbortController();
    const sampler = new ResourceSampler(processes, folder, ({ freeBytes }) => {
      if (freeBytes < FREE_BYTES_MIN) endOfRun.abort();
    });
    progress(`memory: running full load for ${seconds} s; ${FOLLOWER} is paused in the middle of the run`);
    const follower = stopFollower({ processes, client, seconds, signal: endOfRun.signal });
    const load = await send(client.producer(), seconds, endOfRun.signal);
    const inSyncAgain = await follower;
    sampler.stop();
    await reader.return?.();
    const { samples } = sampler;
    const ranOutOfDisk = endOfRun.signal.aborted;
    return {
      failed: ranOutOfDisk,
      rows: [
        loadRow(load),
        ...processes.ids.map((id) => {
          const stopped = [STOPPED_FROM, STOPPED_UNTIL].map((share) => `${Math.round(share * seconds)} s`);
          const what = id === FOLLOWER ? `broker ${id}, paused from ${stopped.join(' to ')}` : `broker ${id}`;
          return brokerRow(what, id, samples, seconds);
        }),
      ],
      notes: [
        ...(ranOutOfDisk ? [ranOutNote(load.tookSeconds, seconds, FREE_BYTES_MIN)] : []),
        ...processes.ids.map((id) => verdictNote(id, samples, seconds, RESIDENT_MIB_MAX)),
        ...(ranOutOfDisk ? [] : [inSyncNote(inSyncAgain)]),
        diskNote(samples, PARTITIONS * RETENTION_BYTES),
        ...[...load.failures].map(([reason, count]) => `memory: ${count} calls failed with ${reason}`),
      ],
    };
  },
};

/** @param {number | undefined} seconds */
function inSyncNote(seconds) {
  return seconds === undefined
    ? `memory: ${FOLLOWER} had not caught up by the end of the run`
    : `memory: ${FOLLOWER} caught up under load ${seconds.toFixed(1)} s after it was resumed`;
}

/**
 * @param {Awaited<ReturnType<typeof send>>} load
 * @returns {import('../lib/context.mjs').Row}
 */
function loadRow({ acknowledged, failures, tookSeconds }) {
  const perSecond = acknowledged / tookSeconds;
  return {
    case: 'memory',
    what: `producer, ${VALUE_BYTES} B, ${PARTITIONS} partitions, ${Math.round(tookSeconds)} s`,
    per_second: perSecond,
    mb_per_second: (perSecond * VALUE_BYTES) / 1e6,
    failed_calls: [...failures.values()].reduce((sum, count) => sum + count, 0),
  };
}

/** @typedef {import('../../dist/src/client/index.js').BellwetherClient} Client */

/** @param {Client} client */
async function createTopic(client) {
  const config = { retention_bytes: RETENTION_BYTES, segment_bytes: SEGMENT_BYTES };
  await client.admin.createTopic(TOPIC, { partitions: PARTITIONS, replicationFactor: 3, config });
  await allInSync(client, TOPIC, PARTITIONS);
  await until(`${FOLLOWER} leads no partitions`, async () => {
    const led = (await partitionsOf(client, TOPIC)).filter(({ leader }) => leader === FOLLOWER);
    for (const { partition, replicas } of led) {
      const others = replicas.filter((id) => id !== FOLLOWER);
      await client.admin.transferLeadership(
        { topic: TOPIC, partition },
        { target: others[partition % others.length] },
      );
    }
    return led.length === 0;
  });
}

/**
 * Starts a consumer of all partitions and then stops reading from it, so that its Consume streams fill up.
 *
 * @param {Client} client A client that is used only for this consumer.
 */
async function stopReading(client) {
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: TOPIC, partition }));
  await client.produce({ topic: TOPIC, partition: 0 }, [{ value: Buffer.alloc(1) }]);
  const batches = client.consumer({ partitions }).batches();
  await batches.next();
  return batches;
}

/**
 * Produces records as fast as the SDK producer allows. Failed calls are counted and do not stop the load.
 *
 * @param {import('../../dist/src/client/index.js').Producer} producer
 * @param {number} seconds
 * @param {AbortSignal} signal Stops the load early.
 */
async function send(producer, seconds, signal) {
  const records = Array.from({ length: RECORDS_PER_CALL }, () => ({ value: Buffer.alloc(VALUE_BYTES, 'v') }));
  /** @type {Map<string, number>} */
  const failures = new Map();
  let acknowledged = 0;
  const startMs = performance.now();
  const endMs = startMs + seconds * 1000;
  const caller = async () => {
    while (performance.now() < endMs && !signal.aborted) {
      try {
        await producer.sendAll(TOPIC, records);
        acknowledged += records.length;
      } catch (error) {
        if (!(error instanceof BellwetherError)) throw error;
        failures.set(error.reason, (failures.get(error.reason) ?? 0) + 1);
        await pause(FAILED_PAUSE_MS);
      }
    }
  };
  await Promise.all(Array.from({ length: CALLS }, caller));
  const tookSeconds = (performance.now() - startMs) / 1000;
  await producer.close();
  return { acknowledged, failures, tookSeconds };
}

/**
 * Pauses the follower for part of the run. Resolves with the number of seconds that it then needed to catch up, or
 * with undefined if it had not caught up by the end of the run.
 *
 * @param {object} options
 * @param {import('../lib/broker-processes.mjs').BrokerProcesses} options.processes
 * @param {Client} options.client
 * @param {number} options.seconds
 * @param {AbortSignal} options.signal Aborted if the run stops early.
 */
async function stopFollower({ processes, client, seconds, signal }) {
  if (!(await rested(seconds * STOPPED_FROM, signal))) return undefined;
  processes.signal(FOLLOWER, 'SIGSTOP');
  const isWhole = await rested(seconds * (STOPPED_UNTIL - STOPPED_FROM), signal);
  processes.signal(FOLLOWER, 'SIGCONT');
  if (!isWhole) return undefined;
  const startMs = performance.now();
  const endMs = startMs + seconds * (1 - STOPPED_UNTIL) * 1000;
  while (performance.now() < endMs && (await rested(LOOK_SECONDS, signal))) {
    const partitions = await partitionsOf(client, TOPIC);
    const isInSync = partitions.every(({ inSyncReplicas }) => inSyncReplicas.includes(FOLLOWER));
    if (isInSync) return (performance.now() - startMs) / 1000;
  }
  return undefined;
}

/**
 * Sleeps for `seconds`.
 *
 * @param {number} seconds
 * @param {AbortSignal} signal
 * @returns {Promise<boolean>} False if the sleep was aborted.
 */
function rested(seconds, signal) {
  return pause(seconds * 1000, true, { signal }).catch(() => false);
}
