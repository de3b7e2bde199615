/** The newest file of a broker's journal is cut short while another broker is down. */

import { readdir, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';

import type { BrokerDescription } from '../../src/client/index.js';
import { ProcessCluster, until } from './processes.js';
import { votersAre } from './under-load.js';

const REF = { topic: 'orders', partition: 0 };
const RECORDS = 200;

let cluster: ProcessCluster;
afterEach(() => cluster.close());

async function newestFileOf(id: string): Promise<string> {
  const folder = join(cluster.args(id).at(-1) ?? '', 'journal');
  const names = await readdir(folder);
  const newest = names.filter((name) => /^\d+\.log$/.test(name)).sort();
  return join(folder, newest.at(-1) ?? '');
}

it('nothing is lost, and the broker comes back as one that lost its disk', async () => {
  cluster = await ProcessCluster.start();
  const client = await cluster.client();
  await client.admin.createTopic(REF.topic, { replicationFactor: 3 });
  await votersAre(client, REF, ['n1', 'n2', 'n3']);
  const incarnationOf = (brokers: readonly BrokerDescription[]): string | undefined =>
    brokers.find(({ id }) => id === 'n3')?.incarnation;
  const before = incarnationOf(await client.admin.listBrokers());

  await cluster.kill('n2');
  const value = new TextEncoder().encode('acknowledged by n1 and n3');
  for (let i = 0; i < RECORDS; i++) await client.produce(REF, [{ value }]);
  await Promise.all(['n1', 'n3'].map((id) => cluster.kill(id)));
  await truncate(await newestFileOf('n3'), 8_192);

  // These two would be a quorum, which has forgotten what n1 knows.
  cluster.launch('n2');
  cluster.launch('n3');
  await until('n3 says what it found', () =>
    Promise.resolve(cluster.stderr('n3').includes('may have lost Raft votes or acknowledged log entries')),
  );
  cluster.launch('n1');
  await until('n3 has another disk', async () => {
    const brokers = await client.admin.listBrokers();
    return incarnationOf(brokers) !== before && brokers.every(({ status }) => status === 'ACTIVE');
  });
  await votersAre(client, REF, ['n1', 'n2', 'n3']);
  await until('nothing moves any more', async () => (await client.admin.listReassignments()).length === 0);
  await cluster.kill('n1');
  expect((await client.listOffsets(REF, 'latest')).offset).toBe(RECORDS);
});

it('a broker whose records nobody else has is refused instead', async () => {
  cluster = await ProcessCluster.start(1);
  const client = await cluster.client();
  await client.admin.createTopic(REF.topic);
  await client.produce(REF, [{ value: new Uint8Array(1) }]);
  await cluster.kill('n1');
  await truncate(await newestFileOf('n1'), 8_192);
  cluster.launch('n1');
  expect(await cluster.ended('n1')).toBe(1);
  expect(cluster.stderr('n1')).toContain('STORAGE_CORRUPT');
  expect(cluster.stderr('n1')).toContain('the file is truncated');
});
