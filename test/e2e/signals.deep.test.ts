/** What signals do: to `up`, with which its brokers end, and to a broker. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { freePortRange, LAUNCHER, temporaryFolder, until } from './processes.js';

const READY = 'Ctrl-C stops the cluster.';

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

it.each(['SIGHUP', 'SIGKILL'] as const)('after %s of `up` none of its brokers runs', async (signal) => {
  const folder = await temporaryFolder();
  const port = await freePortRange(6);
  const flags = ['--port', String(port), '--peer-port', String(port + 3), '--data', folder.path];
  const up = spawn(process.execPath, [LAUNCHER, 'up', ...flags], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(up, 'exit');
  let stdout = '';
  up.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  try {
    await until('the cluster is up', () => Promise.resolve(stdout.includes(READY)));
    const pids = [...stdout.matchAll(/ pid (\d+)/g)].map(([, pid]) => Number(pid));
    expect(pids.filter(isRunning)).toHaveLength(3);
    up.kill(signal);
    await ended;
    await until('its brokers have ended', () => Promise.resolve(!pids.some(isRunning)));
  } finally {
    up.kill('SIGKILL');
    await folder.remove();
  }
});

it('SIGHUP leaves a broker running, and SIGTERM ends it in order', async () => {
  const folder = await temporaryFolder();
  const peer = '127.0.0.1:0';
  const addresses = ['--listen', '127.0.0.1:0', '--peer-listen', peer, '--peers', `n1=${peer}`];
  const args = ['serve', '--id', 'n1', ...addresses, '--data', folder.path];
  const broker = spawn(process.execPath, [LAUNCHER, ...args], { stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = once(broker, 'exit');
  let stderr = '';
  broker.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  const says = (text: string) => until(`it says ${text}`, () => Promise.resolve(stderr.includes(text)));
  try {
    await says('"msg":"serving"');
    broker.kill('SIGHUP');
    await says('got SIGHUP');
    broker.kill('SIGTERM');
    expect(await ended).toEqual([0, null]);
    expect(stderr).toContain('"msg":"leadership transferred"');
  } finally {
    broker.kill('SIGKILL');
    await folder.remove();
  }
});
