/** A broker of three that was started alone, and listens on all addresses of its machine. */

import { mkdtemp, rm } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { EXIT_CODE } from '../../../src/cli/main.js';
import { bindBroker, type BoundBroker, type RunningBroker } from '../../../src/server/start-broker.js';
import { run } from '../../cli/run.js';
import { Endpoint, failure } from './wire.js';

/** Nobody waits longer to hear why nothing happens. */
const PATIENCE = { timeout: 3_000 };

let folder: string;
let bound: BoundBroker;
let running: RunningBroker;
let bootstrap: string;
const logged: string[] = [];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'bellwether-alone-'));
  bound = await bindBroker({
    config: {
      ...{ id: 'n1', cluster: 'test', rack: '', data: join(folder, 'n1'), advertise: undefined },
      ...{ listen: '0.0.0.0:0', peerListen: '127.0.0.1:0' },
    },
    bootstrap: ['n1', 'n2', 'n3'],
    log: (level, message) => {
      if (level !== 'debug') logged.push(message);
    },
    onFatal: (error) => logged.push(error.message),
    journalPreallocateBytes: 65_536,
  });
  const nobody = '127.0.0.1:1';
  running = bound.start(
    new Map([
      ['n2', nobody],
      ['n3', nobody],
    ]),
  );
  bootstrap = `127.0.0.1:${bound.address.split(':').at(-1) ?? ''}`;
});

afterAll(async () => {
  await bound.close();
  await rm(folder, { recursive: true, force: true });
});

it('says whom it waits for', async () => {
  await vi.waitFor(() => {
    expect(logged).toContain('waiting for n2, n3');
  }, PATIENCE);
});

it('tells clients the name of its machine', () => {
  const port = bound.address.split(':').at(-1) ?? '';
  expect(running.address).toBe(`${hostname()}:${port}`);
  expect(logged).toContain(
    `advertising ${hostname()}:${port} to clients; use --advertise to set a different address`,
  );
});

it('denies no topic, as it knows of none', async () => {
  const broker = new Endpoint(bootstrap);
  const calls = [broker.listTopics({}), broker.metadata({}), broker.describeTopic({ topic: 'orders' })];
  const reasons = await Promise.all(calls.map(async (call) => (await failure(call)).reason));
  expect(reasons).toEqual(['NO_LEADER', 'NO_LEADER', 'NO_LEADER']);
  broker.close();
});

it('`topic list` says that the cluster has no leader', async () => {
  const listed = await run(['topic', 'list', '--bootstrap', bootstrap, '--timeout-ms', '300']);
  expect([listed.exitCode, listed.stdout]).toEqual([EXIT_CODE.failed, '']);
  expect(listed.stderr).toContain('no leader');
});
