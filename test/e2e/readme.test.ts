/** Runs the README's samples in order, changing only the broker addresses. */
import { execFile, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { startCluster, type TestCluster } from 'bellwether/testing';
import { afterAll, beforeAll, expect, it } from 'vitest';

const README = readFileSync('README.md', 'utf8');
const SAMPLES = [...README.matchAll(/```(\w+)\n(.*?)```/gs)].map(([, language, code]) => ({
  language,
  code: code!,
}));
const MARKERS = [
  'npm ci',
  'grpcurl',
  'bellwether/client',
  'bellwether bridge',
  'kafkajs',
  'bellwether consume',
];
const hasGrpcurl = spawnSync('grpcurl', ['-version']).status === 0;

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 3 });
  await (await cluster.client()).admin.createTopic('orders', { partitions: 3 });
});

afterAll(() => cluster.stop());

/** Runs the sample that contains `marker` and returns its output. */
async function run(marker: string): Promise<string> {
  const { language, code } = SAMPLES.find((sample) => sample.code.includes(marker))!;
  const local = code
    .replaceAll('127.0.0.1:7001', cluster.bootstrap[0]!)
    .replaceAll('127.0.0.1:9092', cluster.kafkaBrokers[0]!);
  const [program, ...args] =
    language === 'js' ? [process.execPath, '--input-type=module', '-e', local] : ['sh', '-ec', local];
  const env = { ...process.env, BELLWETHER_BOOTSTRAP: cluster.bootstrap.join(',') };
  return (await promisify(execFile)(program, args, { env })).stdout;
}

it('is at most 150 lines long, and has no sample that these tests do not know', () => {
  expect(README.trimEnd().split('\n').length).toBeLessThanOrEqual(150);
  expect(SAMPLES.map(({ code }) => MARKERS.find((marker) => code.includes(marker)))).toEqual(MARKERS);
});

it.skipIf(!hasGrpcurl)('finds the leader and fails over with grpcurl', async () => {
  expect(await run('grpcurl')).toMatch(/"leader": "n1".*"new_?[lL]eader": "n[23]"/s);
});

it('finds the leader and fails over with the SDK', async () => {
  expect(await run('bellwether/client')).toMatch(/^(n\d) -> (?!\1)n\d in \d+ ms\n$/);
});

it('finds the leader and fails over with the bridge', async () => {
  const output = await run('bellwether bridge');
  expect(output).toMatch(/init_ok.*\n.*partition_leader_ok.*"leader": "n1".*\n.*"new_leader": "n[23]"/);
});

it('produces with kafkajs, then reads the record and the failovers with the command line', async () => {
  await run('kafkajs');
  expect(await run('bellwether consume')).toMatch(/^tea\n.*orders\/0/s);
});
