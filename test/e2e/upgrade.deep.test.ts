/**
 * Brokers of a kept release are replaced by today's while programs of both write and read: no call fails, no record is
 * lost or doubled, and leaders change as often as brokers are stopped.
 */
import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { type BellwetherClient, connect, type PartitionRef } from '../../src/client/index.js';
import { checkHistory, describeReport } from '../../src/history/check.js';
import { FEATURE_LEVEL } from '../../src/base/feature-level.js';
import { type Release, RELEASES, unpackBuild } from '../releases/kept.js';
import { HistoryRecorder } from './history.js';
import { DELETED, useTopic } from './mixed-use.js';
import { type Build, ProcessCluster, temporaryFolder, TODAY, until } from './processes.js';
import { type Connect, startPrograms } from './programs.js';
import { brokerOf } from './under-load.js';
import { readReplicas, readToEnd } from './workload.js';

const TOPIC = 'orders';
const REFS: readonly PartitionRef[] = [0, 1, 2].map((partition) => ({ topic: TOPIC, partition }));

/** Records acknowledged after each step, before the next one. */
const WRITES_BETWEEN = 200;
const WRITES_MAX_MS = 30_000;

/** Longest time without an acknowledged write; what a step costs is printed, this only finds one that blocks. */
const GAP_MAX_MS = 10_000;

/**
 * Terms that a step may take, of all partitions and the controller. Each moves away from the broker that stops, and back
 * to it; a disk or processor that stalls meanwhile costs each another one. A storm takes several in a second.
 */
const TERMS_MAX = 10 * (REFS.length + 1);

/** Every broker is replaced, some more than once; each has to start and catch up. */
const TEST_MAX_MS = 300_000;

interface Stage {
  readonly cluster: ProcessCluster;
  readonly client: BellwetherClient;
  readonly recorder: HistoryRecorder;
  /** Brokers of the release, and what its SDK connects with. */
  readonly kept: Build;
  readonly connectKept: Connect;
}

/** Three brokers of a release, with a topic. */
async function begin(release: Release): Promise<Stage> {
  const folder = await temporaryFolder();
  onTestFinished(() => folder.remove());
  const path = await unpackBuild(release, folder.path);
  const kept = { launcher: join(path, 'bin/bellwether'), flags: [] };
  const sdk = pathToFileURL(join(path, 'dist/src/client/index.js')).href;
  const { connect: connectKept } = (await import(sdk)) as { readonly connect: Connect };
  const cluster = await ProcessCluster.start(3, { build: kept });
  onTestFinished(() => cluster.close());
  const client = await cluster.client();
  await client.admin.createTopic(TOPIC, { partitions: REFS.length });
  return { cluster, client, recorder: new HistoryRecorder(), kept, connectKept };
}

it.each(RELEASES)(
  'an upgrade from $version, one step of it taken back, costs no client a call or a record',
  async (release) => {
    const stage = await begin(release);
    const { cluster, client, recorder, kept, connectKept } = stage;
    const older = await connectKept({ brokers: cluster.ids.map((id) => cluster.address(id)) });
    onTestFinished(() => older.close());
    const stop = await startPrograms(cluster, recorder, REFS, [connectKept, connect]);
    const used: PartitionRef[] = [];
    const use = async (by: BellwetherClient, topic: string) =>
      used.push(...(await useTopic(cluster, recorder, by, topic)));
    try {
      await use(client, 'none');
      await replace(stage, 'n1', TODAY, 'SIGTERM');
      await use(older, 'n1');
      await replace(stage, 'n2', TODAY, 'SIGTERM');
      await use(client, 'n1-n2');
      await replace(stage, 'n3', TODAY, 'SIGTERM');
      await use(older, 'all');
      await replace(stage, 'n2', kept, 'SIGTERM');
      await use(client, 'n1-n3');
      await replace(stage, 'n2', TODAY, 'SIGKILL');
    } finally {
      await stop();
    }
    await judge(stage, used);
  },
  TEST_MAX_MS,
);

it(
  'once the feature level has risen, an older broker is refused and harms nobody',
  async () => {
    const stage = await begin(RELEASES[0]!);
    const { cluster, client, recorder, kept, connectKept } = stage;
    const raising: Build = { ...TODAY, flags: ['--feature-level-delay-ms', '0'] };
    const stop = await startPrograms(cluster, recorder, REFS, [connectKept, connect]);
    try {
      for (const id of cluster.ids) await replace(stage, id, raising, 'SIGTERM');
      await until('the feature level has risen', async () => {
        const brokers = await client.admin.describeHealth();
        return brokers.every(({ clusterFeatureLevel }) => clusterFeatureLevel === FEATURE_LEVEL);
      });
      await refusedByItsData(cluster, 'n2', kept);
      await replace(stage, 'n2', raising, 'SIGTERM');
      const before = await elections(client);
      await refusedByItsPeers(stage, 'n4');
      expect((await elections(client)).terms - before.terms).toBeLessThanOrEqual(TERMS_MAX);
    } finally {
      await stop();
    }
    await judge(stage, []);
  },
  TEST_MAX_MS,
);

/** An older release ends at once on the data of a broker that has gone on, and changes nothing there. */
async function refusedByItsData(cluster: ProcessCluster, id: string, older: Build): Promise<void> {
  const identity = join(cluster.dataFolder(id), 'broker.json');
  await until(`the data of ${id} is of the new level`, async () =>
    (await readFile(identity, 'utf8')).includes(`"formatVersion": ${FEATURE_LEVEL}`),
  );
  cluster.signal(id, 'SIGTERM');
  await cluster.ended(id);
  const before = await contentOf(cluster.dataFolder(id));
  cluster.launch(id, older);
  expect(await cluster.ended(id)).toBe(1);
  expect(cluster.stderr(id)).toContain(`${identity} has format version ${FEATURE_LEVEL}`);
  expect(await contentOf(cluster.dataFolder(id))).toEqual(before);
}

/** The checksum of each file of a folder. */
async function contentOf(folder: string): Promise<ReadonlyMap<string, string>> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  const sums = paths.sort().map(async (path) => {
    const sum = createHash('sha256').update(await readFile(path));
    return [path, sum.digest('hex')] as const;
  });
  return new Map(await Promise.all(sums));
}

/** An older broker that is new to the cluster is told why it cannot take part; of today's release it can. */
async function refusedByItsPeers({ cluster, client, recorder, kept }: Stage, id: string): Promise<void> {
  await cluster.newcomer(id);
  await client.admin.addBroker(id, cluster.peerAddress(id));
  cluster.launch(id, kept);
  await until(`${id} is refused by name`, () =>
    Promise.resolve(cluster.stderr(id).includes(`broker ${id} (release`)),
  );
  await recorder.moreAcknowledged(WRITES_BETWEEN, WRITES_MAX_MS);
  expect((await brokerOf(client, id))?.status).toBe('JOINING');
  await cluster.kill(id);
  cluster.launch(id, TODAY);
  await until(`${id} has joined`, async () => (await brokerOf(client, id))?.status === 'ACTIVE');
}

/** Ends a broker and starts it anew, of another build; prints what that did to those who write. */
async function replace(stage: Stage, id: string, build: Build, signal: NodeJS.Signals): Promise<void> {
  const { cluster, client, recorder, kept } = stage;
  const before = await elections(client);
  const startedMs = performance.now();
  cluster.signal(id, signal);
  await cluster.ended(id);
  cluster.launch(id, build);
  await cluster.allAlive();
  await until(`all replicas are in sync`, async () => {
    const { topics } = await client.metadata();
    const partitions = topics.flatMap((topic) => topic.partitions);
    return partitions.every(({ replicas, inSyncReplicas }) => replicas.length === inSyncReplicas.length);
  });
  await recorder.moreAcknowledged(WRITES_BETWEEN, WRITES_MAX_MS);
  const gapsMs = REFS.map((ref) => recorder.longestGapMs(startedMs, ref));
  const after = await elections(client);
  const changes = (await client.listFailovers({ limit: 1_000 })).filter(
    ({ sequence }) => sequence > before.sequence,
  ).length;
  const terms = after.terms - before.terms;
  const what = `${id} ${signal}, then of ${build === kept ? 'the release' : 'today'}`;
  const gaps = gapsMs.map((gapMs) => gapMs.toFixed(0)).join(', ');
  process.stdout.write(
    `${what}: no write for ${gaps} ms; ${terms} terms, ${changes} changes of leaders in all topics\n`,
  );
  expect(Math.max(...gapsMs)).toBeLessThan(GAP_MAX_MS);
  expect(terms).toBeLessThanOrEqual(TERMS_MAX);
}

/** Where the history of leadership ends, and the terms of the topic's partitions and the controller, summed up. */
async function elections(client: BellwetherClient) {
  const [newest] = await client.listFailovers({ limit: 1 });
  const leaders = await Promise.all(REFS.map((ref) => client.partitionLeader(ref)));
  const { controllerTerm } = await client.admin.describeCluster();
  const terms = leaders.reduce((sum, { term }) => sum + term, controllerTerm);
  return { sequence: newest?.sequence ?? 0, terms };
}

/** Reads everything, at each broker; then no client may have seen an anomaly. */
async function judge({ cluster, client, recorder }: Stage, used: readonly PartitionRef[]): Promise<void> {
  let records = 0;
  for (const [refs, from] of [
    [REFS, 0],
    [used, DELETED],
  ] as const) {
    for (const ref of refs) {
      const end = await readToEnd(recorder, client, ref, from);
      await readReplicas(cluster, recorder, ref, end, from);
      records += end - from;
    }
  }
  const report = checkHistory(recorder.operations);
  process.stdout.write(`history: ${describeReport(report)}\n`);
  expect(report.anomalies, describeReport(report)).toEqual([]);
  expect(records).toBe(recorder.acknowledged);
}
