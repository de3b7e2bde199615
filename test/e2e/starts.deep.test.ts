/** Starts on folders and ports that are not free, or not theirs, and after the cluster has changed. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { bellwether, freePortRange, stopped, temporaryFolder, until } from './processes.js';

describe('bellwether serve', () => {
  const peers = 'n1=127.0.0.1:1,n2=127.0.0.1:2';
  const serve = (data: string, ...more: string[]) =>
    bellwether(
      [
        'serve',
        '--id',
        'n1',
        '--listen',
        '127.0.0.1:0',
        '--peer-listen',
        '127.0.0.1:0',
        '--peers',
        peers,
        '--data',
        data,
      ].concat(more),
    );

  it('refuses a folder that is a file, that is another broker’s, or that is another cluster’s', async () => {
    const folder = await temporaryFolder();
    try {
      const file = join(folder.path, 'file');
      await writeFile(file, 'not a folder');
      const unusable = await serve(file);
      expect(unusable.code).toBe(1);
      expect(unusable.stderr).toContain('DATA_DIRECTORY_UNUSABLE');

      const data = join(folder.path, 'data');
      await startAndStop(data);
      const stranger = await serve(data, '--id', 'n2');
      expect(stranger.code).toBe(1);
      expect(stranger.stderr).toContain('DATA_DIRECTORY_MISMATCH');
      const elsewhere = await serve(data, '--cluster', 'another');
      expect(elsewhere.code).toBe(1);
      expect(elsewhere.stderr).toContain('another');
    } finally {
      await folder.remove();
    }
  });

  /** A broker of its own cluster of two: it starts, waits for its peer, and stops when told to. */
  async function startAndStop(data: string): Promise<void> {
    const launcher = new URL('../../bin/bellwether', import.meta.url).pathname;
    const args = ['serve', '--id', 'n1', '--listen', '127.0.0.1:0', '--peer-listen', '127.0.0.1:0'];
    const child = spawn(process.execPath, [launcher, ...args, '--peers', peers, '--data', data], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    let stderr = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
    await until('the broker listens', () => Promise.resolve(stderr.includes('"listening"')));
    const ended = once(child, 'exit');
    child.kill('SIGTERM');
    expect(await ended).toEqual([0, null]);
  }
});

describe('bellwether up', () => {
  it('ends at once with the broker’s own reason when a port, or the folder, is taken by another cluster', async () => {
    const folder = await temporaryFolder();
    const launcher = new URL('../../bin/bellwether', import.meta.url).pathname;
    const port = await freePortRange(6);
    const ports = ['--port', String(port), '--peer-port', String(port + 3)];
    const first = spawn(process.execPath, [launcher, 'up', '--data', folder.path, ...ports], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    try {
      let stdout = '';
      first.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
      await until('the first cluster is up', () => Promise.resolve(stdout.includes('Ctrl-C stops')));
      const startedMs = performance.now();
      const sameFolder = await bellwether(['up', '--data', folder.path, ...ports]);
      const samePorts = await bellwether(['up', '--data', `${folder.path}-other`, ...ports]);
      expect(performance.now() - startedMs).toBeLessThan(15_000);
      expect(sameFolder).toMatchObject({ code: 1, stdout: '' });
      expect(sameFolder.stderr).toContain('DATA_DIRECTORY_IN_USE: broker n');
      expect(samePorts).toMatchObject({ code: 1, stdout: '' });
      expect(samePorts.stderr).toContain('ADDRESS_UNAVAILABLE: broker n');
      const ended = once(first, 'exit');
      first.kill('SIGINT');
      expect(await ended).toEqual([0, null]);
    } finally {
      await stopped(first);
      await folder.remove();
      await rm(`${folder.path}-other`, { recursive: true, force: true });
    }
  });

  it('goes on without a broker that was removed, now and at the next start, and starts one that was added', async () => {
    const folder = await temporaryFolder();
    const port = await freePortRange(8);
    const at = (offset: number): string => `127.0.0.1:${String(port + offset)}`;
    const launcher = new URL('../../bin/bellwether', import.meta.url).pathname;
    const flags = ['--port', String(port), '--peer-port', String(port + 4), '--data', folder.path];
    const children: ChildProcess[] = [];
    const up = async () => {
      const child = spawn(process.execPath, [launcher, 'up', '--topic', 'orders', ...flags], {
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      children.push(child);
      const said = { text: '' };
      child.stdout.setEncoding('utf8').on('data', (text: string) => (said.text += text));
      await until('the cluster is up', () => Promise.resolve(said.text.includes('Ctrl-C stops')));
      return { child, said };
    };
    try {
      const first = await up();
      const where = ['--listen', at(3), '--peer-listen', at(7), '--peers', `n2=${at(5)}`];
      const joins = ['serve', '--join', '--id', 'n4', ...where, '--data', join(folder.path, 'n4')];
      const n4 = spawn(process.execPath, [launcher, ...joins], { stdio: 'ignore' });
      children.push(n4);
      const bootstrap = ['--bootstrap', at(1)];
      expect(await bellwether(['broker', 'add', `n4=${at(7)}`, ...bootstrap])).toMatchObject({ code: 0 });
      expect(await bellwether(['broker', 'remove', 'n1', ...bootstrap])).toMatchObject({ code: 0 });
      const ended = 'n1 was removed from the cluster and has exited.';
      await until('the end of n1 is told', () => Promise.resolve(first.said.text.includes(ended)));
      expect(first.said.text).not.toContain('To start it again');
      await stopped(first.child);
      await stopped(n4);

      const second = await up();
      expect(second.said.text).toContain(
        'n1 was removed from the cluster; its data directory is no longer used',
      );
      expect([...second.said.text.matchAll(/(n\d) .* pid /g)].map(([, id]) => id)).toEqual([
        'n2',
        'n3',
        'n4',
      ]);
      expect(second.said.text).not.toContain('Warning');
      expect(second.said.text).toContain(`produce orders --partition 0 --bootstrap ${at(1)}`);
      await stopped(second.child);
      expect(second.child.exitCode).toBe(0);
    } finally {
      await Promise.all(children.map(stopped));
      await folder.remove();
    }
  });
});
