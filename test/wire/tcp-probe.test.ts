import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { probe, type ProbeResult } from '../../src/wire/tcp-probe.js';

const TIMEOUT_MS = 10;

it('a process that listens has answered, though this one was held up for longer than the wait', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const result = new Promise<ProbeResult>(
    (told) => void probe(`127.0.0.1:${String(port)}`, TIMEOUT_MS, told),
  );
  for (const untilMs = performance.now() + 3 * TIMEOUT_MS; performance.now() < untilMs;);
  expect(await result).toBe('answered');
});
