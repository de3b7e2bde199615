import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { installNpm } from './npm.mjs';
import { outputOf } from './programs.mjs';

/** Brings the source of librdkafka along, tests included. */
const PACKAGE = '@confluentinc/kafka-javascript@1.11.1';

/** Tests at a time: most of them wait most of the time. */
const AT_ONCE = 4;
/** Of one test file. */
const TEST_MS_MAX = 600_000;

/** Tests of what is not served: transactions, and share groups from 0170 on. */
const TRANSACTIONS = ['0098', '0103', '0129'];
const SHARE_GROUPS = '0170';
/** Tests that use only librdkafka's mock cluster, although they are not marked as local. */
const MOCK_ONLY = ['0068', '0139', '0150'];

/** Takes minutes; what is built already stays. */
function build(cwd) {
  const options = { cwd, stdio: 'ignore' };
  if (!existsSync(join(cwd, 'Makefile.config'))) {
    execFileSync('bash', ['configure', '--disable-curl', '--disable-sasl'], options);
  }
  for (const target of [['libs'], ['-C', 'tests', 'build']]) {
    execFileSync('make', [`-j${availableParallelism()}`, ...target], options);
  }
}

/** The tests of the C client that need brokers, under kcat and the clients of Python, Go, .NET and others. */
export const librdkafka = {
  tools: ['gcc', 'g++', 'make', 'npm'],
  async run({ kafkaBrokers }, folder) {
    const source = join(installNpm(['--ignore-scripts', PACKAGE]), 'deps/librdkafka');
    const tests = join(source, 'tests');
    build(source);
    const settings = join(folder, 'test.conf');
    writeFileSync(settings, `bootstrap.servers=${kafkaBrokers.join()}\ntest.timeout.multiplier=3\n`);
    const named = readFileSync(join(tests, 'test.c'), 'utf8').matchAll(/^ +_TEST\((\d{4})/gm);
    const numbers = [...new Set([...named].map(([, number]) => number))];
    const excluded = [...TRANSACTIONS, ...MOCK_ONLY];
    const waiting = numbers.filter((number) => number < SHARE_GROUPS && !excluded.includes(number));
    const libraries = ['src', 'src-cpp'].map((each) => join(source, each)).join(':');
    const env = {
      ...process.env,
      LD_LIBRARY_PATH: libraries,
      RDKAFKA_TEST_CONF: settings,
      TEST_KAFKA_VERSION: '4.0.0',
    };
    const results = new Map();
    const work = async () => {
      for (let number = waiting.shift(); number !== undefined; number = waiting.shift()) {
        const options = { cwd: tests, env: { ...env, TESTS: number }, timeout: TEST_MS_MAX };
        // Without those that need no broker, and those that fail with Kafka.
        const output = await outputOf('./test-runner', ['-L', '-K', '-p1'], options);
        const states = output.matchAll(/(\d{4}_\w+) +\| +(PASSED|FAILED|RUNNING) /g);
        for (const [, name, state] of states) results.set(name, state === 'PASSED');
        if (!/SUMMARY/.test(output)) results.set(number, false);
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    const names = (isPassed) =>
      [...results.keys()].filter((name) => results.get(name) === isPassed).sort((a, b) => (a < b ? -1 : 1));
    return { passed: names(true), failed: names(false) };
  },
};
