/** The `catch-up` benchmark case. A restarted broker fetches the records that it missed over a limited link. */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { countElections } from '../lib/elections.mjs';
import { withLightProducer } from '../lib/light-producer.mjs';
import { createMany, partitionsOf } from '../lib/many-partitions.mjs';
import { until } from '../lib/until.mjs';

const BROKER = 'n3';
const BACKLOG_TOPIC = 'backlog';
const BACKLOG_PARTITIONS = 200;
const VALUE_BYTES = 100_000;
const RECORDS_PER_CALL = 50;
const LIGHT_TOPIC = 'light';
const LIGHT_PARTITIONS = 3;
const LINK = { bytesPerSecond: 10_000_000, queueBytes: 262_144 };

/** The case stops after this multiple of the link's minimum time, plus `TIME_LIMIT_EXTRA_MS`. */
const TIME_LIMIT_FACTOR = 4;
const TIME_LIMIT_EXTRA_MS = 20_000;
/** The time is measured from when the link has carried this much, which excludes the startup of the process. */
const STARTED_BYTES = 65_536;
/** Interval between metadata requests, in milliseconds. */
const POLL_MS = 100;

/** @typedef {import('../../dist/src/client/index.js').BellwetherClient} Client */

/**
 * The size of the backlog is the amount that the link can transfer in `seconds`.
 *
 * @type {import('../lib/context.mjs').Case}
 */
export const catchUp = {
  brokers: { balanced: false, proxied: true },
  seconds: 15,
  async run({ processes, seconds, progress }) {
    const client = await processes.client();
    await createMany(client, BACKLOG_TOPIC, BACKLOG_PARTITIONS);
    await createMany(client, LIGHT_TOPIC, LIGHT_PARTITIONS);
    await processes.kill(BROKER, 'SIGTERM');
    processes.proxies.shut(BROKER);
    const missingBytes = await writeBacklog(client, seconds * LINK.bytesPerSecond);
    const minimumMs = (missingBytes / LINK.bytesPerSecond) * 1000;
    const elections = await countElections(client, [BACKLOG_TOPIC, LIGHT_TOPIC]);
    progress(`catch-up: restarting ${BROKER}, which is missing ${missingBytes / 1e6} MB`);
    const link = processes.proxies.limitBandwidth(BROKER, LINK);
    processes.launch(BROKER);
    await processes.proxies.open(BROKER);
    await until(`${BROKER} receives data`, () => Promise.resolve(link.bytes >= STARTED_BYTES));
    const { result, figures } = await withLightProducer(client, LIGHT_TOPIC, LIGHT_PARTITIONS, async () => {
      const startMs = performance.now();
      const endMs = startMs + TIME_LIMIT_FACTOR * minimumMs + TIME_LIMIT_EXTRA_MS;
      let isDone = false;
      while (!isDone && performance.now() < endMs) {
        await pause(POLL_MS);
        isDone = link.bytes >= missingBytes && (await isInSync(client));
      }
      return { isDone, tookMs: performance.now() - startMs, sentBytes: link.bytes };
    });
    const { isDone, tookMs, sentBytes } = result;
    const what = `${missingBytes / 1e6} MB in ${BACKLOG_PARTITIONS} partitions at ${LINK.bytesPerSecond / 1e6} MB/s`;
    return {
      rows: [
        {
          case: 'catch-up',
          what: isDone ? what : `${what} (incomplete)`,
          seconds: tookMs / 1000,
          time_ratio: tookMs / minimumMs,
          sent_ratio: sentBytes / missingBytes,
          elections: await elections(),
        },
        { case: 'catch-up', what: 'light producer on another topic', ...figures },
      ],
      failed: !isDone,
      notes: isDone ? [] : [`catch-up: ${BROKER} was not in sync when the time limit was reached`],
    };
  },
};

/**
 * Writes at least `bytes` bytes of record values, spread evenly over the partitions. Returns the exact number.
 *
 * @param {Client} client
 * @param {number} bytes
 */
async function writeBacklog(client, bytes) {
  const value = randomBytes(VALUE_BYTES);
  const count = Math.ceil(bytes / VALUE_BYTES);
  const producer = client.producer();
  for (let first = 0; first < count; first += RECORDS_PER_CALL) {
    const length = Math.min(RECORDS_PER_CALL, count - first);
    const records = Array.from({ length }, (_, i) => ({
      value,
      partition: (first + i) % BACKLOG_PARTITIONS,
    }));
    await producer.sendAll(BACKLOG_TOPIC, records);
  }
  await producer.close();
  return count * VALUE_BYTES;
}

/** @param {Client} client */
async function isInSync(client) {
  const partitions = await partitionsOf(client, BACKLOG_TOPIC).catch(() => []);
  return partitions.length > 0 && partitions.every(({ inSyncReplicas }) => inSyncReplicas.includes(BROKER));
}
