// Runs test suites that others wrote for Kafka, and programs that use Kafka's clients, against clusters of this build:
//
//     npm run test:foreign [-- SUITE...]
//
// suites.json has for each suite the tests that pass, a list that only grows, and for each one that does not why. Anything else is
// an error. What a suite needs is fetched by the tools of its language; one whose tools are missing is skipped, by name.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { BrokerProcesses, killAllBrokers } from '../../bench/lib/broker-processes.mjs';
import { connect } from './suites/connect.mjs';
import { franzGo } from './suites/franz-go.mjs';
import { groups } from './suites/groups.mjs';
import { kafkaTools } from './suites/kafka-tools.mjs';
import { kcat } from './suites/kcat.mjs';
import { librdkafka } from './suites/librdkafka.mjs';
import { nodeRdkafka } from './suites/node-rdkafka.mjs';
import { streams } from './suites/streams.mjs';

const SUITES = {
  kcat,
  groups,
  'kafka-tools': kafkaTools,
  streams,
  connect,
  'franz-go': franzGo,
  librdkafka,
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

/** True when a name stands in a list, or an entry of it that ends with "*" begins the name. */
function isListed(list, name) {
  return list.some((each) => (each.endsWith('*') ? name.startsWith(each.slice(0, -1)) : name === each));
}

/** Says how a suite went. @returns {boolean} False when its lists do not say the same */
function report(name, { passed, failed }, { passing, gaps, excluded = [] }) {
  const lost = passing.filter((each) => !passed.includes(each));
  const unexplained = failed.filter((each) => !passing.includes(each) && !isListed(Object.keys(gaps), each));
  const gained = passed.filter((each) => !passing.includes(each));
  console.log(`${name}: ${passed.length} of ${passed.length + failed.length} broker tests passed`);
  for (const [gap, why] of Object.entries(gaps)) console.log(`  known failure ${gap}: ${why}`);
  for (const tests of excluded) console.log(`  excluded: ${tests}`);
  if (gained.length > 0) console.log(`  to be added to suites.json: ${JSON.stringify(gained)}`);
  if (lost.length > 0) console.log(`  FAILED: ${lost.join(', ')}`);
  if (unexplained.length > 0)
    console.log(`  FAILED, and suites.json does not say why: ${unexplained.join(', ')}`);
  return lost.length + unexplained.length === 0;
}

process.on('exit', killAllBrokers);
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const lists = JSON.parse(readFileSync(join(import.meta.dirname, 'suites.json'), 'utf8'));
const wanted = process.argv.slice(2);
for (const name of wanted.length > 0 ? wanted : Object.keys(SUITES)) {
  const suite = SUITES[name];
  if (suite === undefined) throw new Error(`there is no suite ${name}: ${Object.keys(SUITES).join(', ')}`);
  const missing = suite.tools.filter((tool) => !isThere(tool));
  if (missing.length > 0) {
    console.log(`${name}: skipped, as there is no ${missing.join(' and no ')}`);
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
