/**
 * Entry point of `npm run bench:kafka`. Runs the Kafka Java producer and consumer alternately against Bellwether
 * and Apache Kafka.
 */
import { execFileSync } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';
import { install, startKafka, startLoad } from './kafka/brokers.mjs';
import { BrokerProcesses } from './lib/broker-processes.mjs';
import { ownVersion, PAGE_CACHE_FLAG, progress, runCommand } from './lib/command.mjs';
import { describeMachine } from './lib/machine.mjs';
import { fillPageCache } from './lib/page-cache.mjs';
import { figure, machineLines, table } from './lib/report.mjs';

/** Number of 1,000-byte records in each topic that the consumer benchmark reads. */
const READ_RECORDS = 150_000;

/**
 * Benchmark cases by name. Each has a title, a command for the load generator, and whether a higher result is
 * better.
 */
const CASES = /** @type {const} */ ({
  '100b': ['produce 100 B, records/s', (/** @type {string} */ topic) => `write ${topic} 100`, true],
  '1kb': ['produce 1 KB, records/s', (/** @type {string} */ topic) => `write ${topic} 1000`, true],
  alone: ['single-record latency, p50 ms', (/** @type {string} */ topic) => `alone ${topic}`, false],
  read: ['consume 1 KB, records/s', (/** @type {string} */ topic) => `read ${topic}-read`, true],
});

/**
 * @param {readonly string[]} brokers
 * @param {readonly { topic: string, configEntries: { name: string, value: string }[] }[]} topics
 */
async function createTopics(brokers, topics) {
  const admin = new Kafka({
    brokers: [...brokers],
    logLevel: logLevel.NOTHING,
    retry: { retries: 12 },
  }).admin();
  await admin.connect();
  // Replication factor 3 needs three brokers, and Kafka brokers take a few seconds to register.
  while ((await admin.describeCluster()).brokers.length < 3) await setTimeout(500);
  await admin.createTopics({
    topics: topics.map((each) => ({ ...each, numPartitions: 3, replicationFactor: 3 })),
  });
  await admin.disconnect();
}

/** @param {readonly number[]} values */
function median(values) {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}

/**
 * Runs the selected cases. The systems alternate in each round, so that a temporary slowdown of the machine affects
 * all of them.
 *
 * @param {readonly (readonly [name: string, load: ReturnType<typeof startLoad>, topic: string])[]} systems
 * @param {import('./lib/command.mjs').Flags} flags
 */
async function measure(systems, { only, numbers }) {
  const { rounds = 0, seconds = 0, 'warm-seconds': warmSeconds = 0 } = numbers;
  for (const [, load, topic] of systems) await load.measure(`fill ${topic}-read 1000 ${READ_RECORDS}`);
  const rows = [];
  const cases = Object.entries(CASES).filter(([name]) => only.includes(name));
  for (const [, [title, command, isMoreBetter]] of cases) {
    for (const [name, load, topic] of systems) {
      progress(`${title}: warming up ${name}`);
      await load.measure(`${command(topic)} ${warmSeconds}`);
    }
    /** @type {number[][]} */
    const figures = systems.map(() => []);
    for (let round = 0; round < rounds; round++) {
      for (const [nth, [name, load, topic]] of systems.entries()) {
        progress(`${title}: ${name}`);
        figures[nth]?.push(await load.measure(`${command(topic)} ${seconds}`));
        await setTimeout(200);
      }
    }
    const medians = figures.map(median);
    const [ours = Number.NaN, ...others] = medians;
    const ratios = others.map((other) => (isMoreBetter ? ours / other : other / ours));
    rows.push({ title, medians, ratios, digits: isMoreBetter ? 0 : 2 });
  }
  return rows;
}

/**
 * @param {import('./lib/command.mjs').Flags} flags
 * @param {string} folder
 */
async function compare(flags, folder) {
  progress('downloading Kafka with Maven');
  const classPath = install(folder);
  const machine = describeMachine(folder);
  const notes = fillPageCache(folder, flags.numbers['page-cache-gib'] ?? 0, progress);
  const kafka = await startKafka(folder, classPath);
  const bellwether = await BrokerProcesses.start({ folder, kafka: true });
  const own = bellwether.kafkaBrokers;
  try {
    const usual = ['load', 'load-read'].map((topic) => ({ topic, configEntries: [] }));
    const configEntries = [{ name: 'flush.messages', value: '1' }];
    await createTopics(own, usual);
    await createTopics(kafka.bootstrap, [
      ...usual,
      ...['synced', 'synced-read'].map((topic) => ({ topic, configEntries })),
    ]);
    // Each system has its own client JVM, because a client shared by two systems would warm up sooner.
    const systems = /** @type {const} */ ([
      ['Bellwether', startLoad(classPath, own), 'load'],
      ['Kafka, synced', startLoad(classPath, kafka.bootstrap), 'synced'],
      ['Kafka, defaults', startLoad(classPath, kafka.bootstrap), 'load'],
    ]);
    const rows = await measure(systems, flags);
    for (const [, load] of systems) load.stop();
    if (flags.json) return `${JSON.stringify({ version: ownVersion(), machine, notes, rows }, null, 2)}\n`;
    const head = ['', ...systems.map(([name]) => name), 'speedup over synced', 'speedup over defaults'];
    const lines = rows.map(({ title, medians, ratios, digits }) => [
      title,
      ...medians.map((each) => figure(each, digits)),
      ...ratios.map((ratio) => figure(ratio, 2)),
    ]);
    const noted = notes.map((note) => `note: ${note}`);
    return [...machineLines(machine), '', ...table(head, lines, 1), ...noted, ''].join('\n');
  } finally {
    await bellwether.stop();
    await kafka.stop();
  }
}

try {
  execFileSync('mvn', ['-v'], { stdio: 'ignore' });
} catch {
  console.error('bench:kafka requires Java 17 and Maven, but mvn was not found');
  process.exit(1);
}
await runCommand({
  script: 'bench:kafka',
  names: Object.keys(CASES),
  numbers: {
    rounds: { default: 5, max: 1000, whole: true, help: 'number of rounds per case; the median is reported' },
    seconds: { default: 3, max: 60, help: 'duration of each round in seconds' },
    'warm-seconds': {
      ...{ default: 30, max: 600 },
      help: 'warm-up time per case and system in seconds, for JIT compilation in V8 and the JVM',
    },
    'page-cache-gib': PAGE_CACHE_FLAG,
  },
  run: compare,
});
