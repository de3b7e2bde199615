/**
 * The load generator of the `overload` case. It runs in its own process, so that its work does not delay the light
 * producer. The only argument is a JSON-encoded `Flood`. The process sends its results to the parent and exits.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { Latencies } from './stats.mjs';

/**
 * @typedef {object} Flood
 * @property {string[]} brokers Addresses of the Kafka listeners.
 * @property {string} topic
 * @property {number} producers Number of producers. Each has its own connections.
 * @property {number} valueBytes
 * @property {number} seconds
 */

const RECORDS_PER_CALL = 500;
/** Backoff after a failed call, in milliseconds. */
const BACKOFF_MS = 10;

process.once('disconnect', () => process.exit());

/** @type {Flood} */
const { brokers, topic, producers, valueBytes, seconds } = JSON.parse(String(process.argv[2]));
const value = randomBytes(valueBytes);
const kafka = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING });
const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
const clients = Array.from({ length: producers }, () => kafka.producer({ createPartitioner }));
await Promise.all(clients.map((producer) => producer.connect()));
process.send?.('ready');
await once(process, 'message');

const latencies = new Latencies();
let keys = 0;
let acknowledged = 0;
let failed = 0;
let isRunning = true;

/** @param {import('kafkajs').Producer} producer */
async function send(producer) {
  while (isRunning) {
    const messages = Array.from({ length: RECORDS_PER_CALL }, () => ({ key: `key-${keys++}`, value }));
    const startMs = performance.now();
    try {
      await producer.send({ topic, messages, acks: -1 });
      acknowledged += messages.length;
      latencies.add(performance.now() - startMs);
    } catch {
      failed += 1;
      await pause(BACKOFF_MS);
    }
  }
}

const startMs = performance.now();
for (const producer of clients) void send(producer);
await pause(seconds * 1000);
isRunning = false;
const perSecond = acknowledged / ((performance.now() - startMs) / 1000);
const throughput = { per_second: perSecond, mb_per_second: (perSecond * valueBytes) / 1e6 };
process.send?.({ ...throughput, ...latencies.figures, failed_calls: failed }, () => process.exit());
