import { readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { installNpm } from './npm.mjs';
import { outputOf } from './programs.mjs';

const PACKAGE = 'node-rdkafka@3.6.1';
/** The test runner that node-rdkafka uses. */
const RUNNER = 'mocha@10.8.2';

/** The excluded test file. It covers transactions, which are not supported. */
const LEFT_OUT = 'producer-transaction.spec.js';
/** Topics that must exist before the tests run. */
const TOPICS = ['test', 'test2', 'test3', 'test4', 'test5', 'test6'];
/** Timeout for each test and each hook, in milliseconds. */
const TEST_MS_MAX = 30_000;

async function createTopics(brokers) {
  const admin = new Kafka({ brokers, logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  await admin.createTopics({ topics: TOPICS.map((topic) => ({ topic, numPartitions: 1 })) });
  await admin.disconnect();
}

/** Runs the end-to-end tests of node-rdkafka, a Node client based on librdkafka. */
export const nodeRdkafka = {
  tools: ['gcc', 'g++', 'make', 'npm', 'python3'],
  async run({ kafkaBrokers }) {
    const home = installNpm([RUNNER, PACKAGE]);
    await createTopics([...kafkaBrokers]);
    const mocha = async (...args) => {
      const command = [join(dirname(home), 'mocha/bin/mocha.js'), '--exit', '--reporter', 'json', ...args];
      const env = { ...process.env, KAFKA_HOST: kafkaBrokers.join() };
      const output = await outputOf(process.execPath, command, { cwd: home, env, timeout: 3 * TEST_MS_MAX });
      return JSON.parse(output.slice(output.indexOf('{\n  "stats"')) || '{ "tests": [], "failures": [{}] }');
    };
    const specs = readdirSync(join(home, 'e2e')).filter((name) => name.endsWith('.spec.js'));
    const files = specs.filter((name) => name !== LEFT_OUT).map((name) => join('e2e', name));
    const names = (await mocha('--dry-run', ...files)).tests.map(({ fullTitle }) => fullTitle);
    const passed = [];
    const failed = [];
    // Run each test in its own process so that a hang cannot affect other tests. The tests run sequentially because
    // they share topics.
    for (const name of new Set(names)) {
      const { failures } = await mocha('--timeout', String(TEST_MS_MAX), '--fgrep', name, ...files);
      (failures.length === 0 ? passed : failed).push(name);
    }
    return { passed, failed };
  },
};
