import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { retryWithoutDescriptor } from '../../../src/storage/fs/descriptors.js';

const BUILT = new URL('../../../dist/src/storage/fs/', import.meta.url).href;

/** Uses up all descriptors, starts each kind of operation, and frees the descriptors after the operations have failed. */
const PROGRAM = `
import fs from 'node:fs';
const { createNodeFileSystem } = await import('${BUILT}node-file-system.js');
const { descriptorLimit } = await import('${BUILT}descriptors.js');
const [files, limit, out] = [createNodeFileSystem(), descriptorLimit(), process.stdout];
fs.writeFileSync('old', 'abc');
const journal = await files.open('journal', { create: true });
const held = [];
try { for (;;) held.push(fs.openSync('old', 'r')); } catch {}
const sync = [0, 1].map(() => files.readAtSync('old', new Uint8Array(3), 0));
const all = Promise.all([
  files.open('new', { create: true }), files.list('.'), files.syncDirectory('.'), files.readFile('old'),
  files.readAt('old', new Uint8Array(3), 0), journal.writeSynced([new Uint8Array(1)], 0),
]);
await fs.promises.open('old').catch(() => undefined);
for (const fd of held) fs.closeSync(fd);
await all;
out.write(JSON.stringify({ limit, sync }));
`;

it.skipIf(process.platform === 'win32')('completes file operations after a transient EMFILE', async () => {
  const cwd = await mkdtemp(join(tmpdir(), 'bellwether-'));
  onTestFinished(() => rm(cwd, { recursive: true }));
  const node = [process.execPath, '--input-type=module', '-e', PROGRAM];
  const { stdout } = await promisify(execFile)('sh', ['-c', 'ulimit -n 128; exec "$@"', 'sh', ...node], {
    cwd,
  });
  expect(JSON.parse(stdout)).toEqual({ limit: 128, sync: [3, 3] });
});

it.each([
  ['ENFILE', 3],
  ['EIO', 1],
])('reports a lasting %s after %i attempts', async (code, expected) => {
  let attempts = 0;
  const open = (): Promise<never> => {
    attempts += 1;
    return Promise.reject(Object.assign(new Error(code), { code }));
  };
  await expect(retryWithoutDescriptor(open, 2)).rejects.toThrow(code);
  expect(attempts).toBe(expected);
});
