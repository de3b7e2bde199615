// Runs third-party Kafka client test suites and integration tests against clusters of this build:
//
//     npm run test:foreign [-- SUITE...]
//
// For each suite, suites.json lists the tests that must pass (`passing`), the known failures with their reasons
// (`gaps`), and the tests that are not run or counted (`excluded`). Only tests that need a broker are counted. Any
// failure that is not listed in `gaps` fails the run. Never remove a test from `passing` because it has started to
// fail.
//
// Each suite downloads its dependencies with its language's package manager. A suite is skipped if its tools are
// not installed.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BrokerProcesses, killAllBrokers } from '../../bench/lib/broker-processes.mjs';
import { connect } from './suites/connect.mjs';
import { franzGo } from './suites/franz-go.mjs';
import { groups } from './suites/groups.mjs';
import { javaConsumerProtocol } from './suites/java-consumer-protocol.mjs';
import { kafkaTools } from './suites/kafka-tools.mjs';
import { kcat } from './suites/kcat.mjs';
import { librdkafka } from './suites/librdkafka.mjs';
import { nodeRdkafka } from './suites/node-rdkafka.mjs';
import { schemas } from './suites/schemas.mjs';
import { streams } from './suites/streams.mjs';

const SUITES = {
  schemas,
  kcat,
  groups,
  'kafka-tools': kafkaTools,
  'java-kip-848': javaConsumerProtocol,
  streams,
  connect,
  'franz-go': franzGo,
  librdkafka: librdkafka('classic'),
  'librdkafka-kip-848': librdkafka('consumer'),
  'node-rdkafka': nodeRdkafka,
};

function isThere(tool) {
  try {
    execFileSync('which', [tool], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** Returns whether `list` contains `name`. An entry that ends with "*" matches by prefix. */
function isListed(list, name) {
  return list.some((each) => (each.endsWith('*') ? name.startsWith(each.slice(0, -1)) : name === each));
}

/**
 * Prints the results of a suite.
 *
 * @returns {boolean} False if a test in `passing` did not pass, or if a failure is not listed in `gaps`.
 */
function report(name, { passed, failed }, { passing, gaps, excluded = [] }) {
  const lost = passing.filter((each) => !passed.includes(each));
  const unexplained = failed.filter((each) => !passing.includes(each) && !isListed(Object.keys(gaps), each));
  const gained = passed.filter((each) => !passing.includes(each));
  console.log(`${name}: ${passed.length} of ${passed.length + failed.length} broker tests passed`);
  for (const [gap, why] of Object.entries(gaps)) console.log(`  known failure ${gap}: ${why}`);
  for (const tests of excluded) console.log(`  excluded: ${tests}`);
  if (gained.length > 0) console.log(`  newly passing, add to suites.json: ${JSON.stringify(gained)}`);
  if (lost.length > 0) console.log(`  FAILED: ${lost.join(', ')}`);
  if (unexplained.length > 0)
    console.log(`  FAILED and not listed as a known failure in suites.json: ${unexplained.join(', ')}`);
  return lost.length + unexplained.length === 0;
}

process.on('exit', killAllBrokers);
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const lists = JSON.parse(readFileSync(join(import.meta.dirname, 'suites.json'), 'utf8'));
const wanted = process.argv.slice(2);
for (const name of wanted.length > 0 ? wanted : Object.keys(SUITES)) {
  const suite = SUITES[name];
  if (suite === undefined)
    throw new Error(`unknown suite ${name}; expected one of ${Object.keys(SUITES).join(', ')}`);
  const missing = suite.tools.filter((tool) => !isThere(tool));
  if (missing.length > 0) {
    console.log(`${name}: skipped because these tools are not installed: ${missing.join(', ')}`);
    continue;
  }
  const folder = mkdtempSync(join(tmpdir(), 'bellwether-foreign-'));
  const cluster = await BrokerProcesses.start({
    folder,
    kafka: true,
    startMsMax: 180_000,
    flags: ['--default-partitions', '4'],
  });
  try {
    if (!report(name, await suite.run(cluster, folder, lists[name]), lists[name])) process.exitCode = 1;
  } finally {
    await cluster.stop();
    killAllBrokers();
    rmSync(folder, { recursive: true, force: true, maxRetries: 20, retryDelay: 50 });
  }
}
