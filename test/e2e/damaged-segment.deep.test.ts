/** Bits flip in the old segments of brokers that run, and of one that is started. */

import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';

import type { BellwetherClient } from '../../src/client/index.js';
import { ProcessCluster, until } from './processes.js';

const REF = { topic: 'orders', partition: 0 };
/** So much that several journal files are full, and copied into segments. */
const RECORDS = 4_800;
const VALUE_BYTES = 65_536;
const SMALL_BYTES = 16_777_216;

let cluster: ProcessCluster;
afterEach(() => cluster.close());

function valueOf(offset: number): Buffer {
  const value = Buffer.alloc(VALUE_BYTES, offset % 251);
  value.writeUInt32LE(offset, 0);
  return value;
}

/** Files of segments, those of one Raft group or of all. */
async function segmentsOf(id: string, group = ''): Promise<string[]> {
  const folder = join(cluster.dataFolder(id), 'segments');
  const names = await readdir(folder, { recursive: true }).catch(() => []);
  return names
    .filter((name) => name.startsWith(group) && /\.(log|index)$/.test(name))
    .map((name) => join(folder, name));
}

async function flipByte(path: string, share: number): Promise<void> {
  const at = Math.floor((await stat(path)).size * share);
  const file = await open(path, 'r+');
  const byte = Buffer.alloc(1);
  await file.read(byte, 0, 1, at);
  byte[0] = (byte[0] ?? 0) ^ 0x10;
  await file.write(byte, 0, 1, at);
  await file.close();
}

async function expectWhole(client: BellwetherClient): Promise<void> {
  let next = 0;
  while (next < RECORDS) {
    const { records } = await client.fetch(REF, next);
    for (const { offset, value } of records) {
      expect(offset).toBe(next);
      if (!valueOf(next).equals(value ?? Buffer.alloc(0)))
        throw new Error(`record ${String(next)} is another one`);
      next += 1;
    }
  }
}

it('readers get every record, and no broker ends', async () => {
  cluster = await ProcessCluster.start();
  const client = await cluster.client();
  await client.admin.createTopic(REF.topic, { replicationFactor: 3 });
  const producer = client.producer();
  const sent: Promise<unknown>[] = [];
  for (let offset = 0; offset < RECORDS; offset++) {
    sent.push(producer.send(REF.topic, { partition: 0, value: valueOf(offset) }));
    if (sent.length === 200) await Promise.all(sent.splice(0));
  }
  await Promise.all(sent);
  await until('every broker has segments', async () => {
    const files = await Promise.all(cluster.ids.map((id) => segmentsOf(id)));
    return files.every((paths) => paths.length >= 4);
  });
  const { leader, term } = await client.partitionLeader(REF);
  for (const [i, id] of cluster.ids.entries()) {
    // In a small one all three would hit the same entry, which nobody would have any more.
    for (const path of await segmentsOf(id)) {
      if (path.endsWith('.index') || (await stat(path)).size > SMALL_BYTES)
        await flipByte(path, 0.2 + 0.3 * i);
    }
  }
  await expectWhole(client);
  expect(await client.partitionLeader(REF)).toMatchObject({ leader, term });
  expect(cluster.stderr(leader)).toContain('repaired a corrupt segment');

  // Group 0 is read at the start, before the broker hears anybody.
  const other = cluster.ids.find((id) => id !== leader) ?? '';
  await cluster.kill(other);
  const files = await segmentsOf(other, '0/');
  expect(files.length).toBeGreaterThan(0);
  for (const path of files) await flipByte(path, 0);
  cluster.launch(other);
  await until('it is in sync again', async () => {
    const { inSyncReplicas } = await client.partitionLeader(REF);
    return inSyncReplicas.includes(other);
  });
  await expectWhole(client);
});
