import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, readdir, writeFile } from 'node:fs/promises';
import { describe, expect, it, vi } from 'vitest';

import { lockDirectory } from '../../../src/storage/fs/directory-lock.js';
import { rejection } from '../journal-harness.js';
import { temporaryDirectory } from '../temporary-directory.js';

/** User that owns nothing. */
const NOBODY = 65_534;

/** Leaves the socket of a process that was killed, as after kill -9 of a broker. */
async function leaveDeadSocket(path: string): Promise<void> {
  const program = `require('node:net').createServer().listen(process.argv[1], () => console.log('bound'))`;
  const child = spawn(process.execPath, ['-e', program, path], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  child.kill('SIGKILL');
  await once(child, 'exit');
}

describe('the lock of a data folder', () => {
  it('is held once, also within one process, and is free after its release', async () => {
    const directory = await temporaryDirectory();
    const lock = await lockDirectory(directory);
    const error = await rejection(lockDirectory(directory));
    expect(error).toMatchObject({ reason: 'DATA_DIRECTORY_IN_USE', metadata: { directory } });
    await lock.release();
    expect(await readdir(directory)).toEqual([]);
    const again = await lockDirectory(directory);
    await again.release();
  });

  it('of a killed process is taken over', async () => {
    const directory = await temporaryDirectory();
    await leaveDeadSocket(`${directory}/lock.sock`);
    expect(await readdir(directory)).toEqual(['lock.sock']);
    const lock = await lockDirectory(directory);
    expect((await rejection(lockDirectory(directory))).reason).toBe('DATA_DIRECTORY_IN_USE');
    await lock.release();
  });

  it('of a killed process is taken over by one of many that try at once', async () => {
    const directory = await temporaryDirectory();
    await leaveDeadSocket(`${directory}/lock.sock`);
    const outcomes = await Promise.allSettled(Array.from({ length: 20 }, () => lockDirectory(directory)));
    const locks = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
    expect(locks).toHaveLength(1);
    for (const lock of locks) await lock.release();
  });

  it('works for a path that is too long for a socket, under every name of the folder and whatever TMPDIR', async () => {
    const root = await temporaryDirectory();
    const directory = `${root}/${'long-name-'.repeat(10)}/data`;
    await mkdir(directory, { recursive: true });
    const lock = await lockDirectory(directory);
    vi.stubEnv('TMPDIR', root);
    expect((await rejection(lockDirectory(`${directory}/../data`))).reason).toBe('DATA_DIRECTORY_IN_USE');
    vi.unstubAllEnvs();
    await lock.release();
    const again = await lockDirectory(directory);
    await again.release();
    expect(await readdir(directory)).toEqual([]);
  });

  it('of a broker of another user says so', async () => {
    const directory = await temporaryDirectory();
    const lock = await lockDirectory(directory);
    // Whoever may do everything asks as somebody else; for others a socket that only its owner may use is as good.
    const { getuid, seteuid } = process;
    const isRoot = getuid?.() === 0;
    await chmod(`${directory}/lock.sock`, isRoot ? 0o700 : 0);
    await chmod(directory, 0o755);
    if (isRoot) seteuid?.call(process, NOBODY);
    const error = await rejection(lockDirectory(directory)).finally(() => {
      if (isRoot) seteuid?.call(process, 0);
    });
    await lock.release();
    expect(error).toMatchObject({ reason: 'DATA_DIRECTORY_UNUSABLE', metadata: { errno: 'EACCES' } });
    if (isRoot) expect(error.message).toMatch(/it is owned by another user \(uid 0\)/);
  });

  it('says in one line why it cannot be made', async () => {
    const root = await temporaryDirectory();
    await writeFile(`${root}/file`, '');
    const error = await rejection(lockDirectory(`${root}/file`));
    expect(error).toMatchObject({
      reason: 'DATA_DIRECTORY_UNUSABLE',
      message: `the data directory ${root}/file cannot be locked: ENOTDIR`,
    });
  });
});
