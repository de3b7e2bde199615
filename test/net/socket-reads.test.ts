import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { readWithSharedBuffer } from '../../src/net/socket-reads.js';

const SENT = randomBytes(4_000_000);

/** An accepted socket to which `SENT` is on its way. */
async function receiver(): Promise<Socket> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  connect((server.address() as AddressInfo).port, '127.0.0.1').end(SENT);
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => void server.close());
  return socket;
}

it('reads every chunk into the same buffer with this Node', async () => {
  const socket = await receiver();
  const buffers = new Set<ArrayBufferLike>();
  readWithSharedBuffer(socket, ({ buffer }) => buffers.add(buffer));
  await once(socket, 'close');
  expect(buffers.size).toBe(1);
});

it('keeps the order of what was read before, and of what comes between pauses', async () => {
  const socket = await receiver();
  await once(socket, 'readable');
  socket.unshift(socket.read(3));
  await delay(1);
  const chunks: Buffer[] = [];
  readWithSharedBuffer(socket, (chunk) => {
    chunks.push(Buffer.from(chunk));
    socket.pause();
    setImmediate(() => socket.resume());
  });
  await once(socket, 'close');
  expect(Buffer.concat(chunks).equals(SENT)).toBe(true);
});

it('reads one chunk at most while it is paused, also right after a resume', async () => {
  const socket = await receiver();
  let chunks = 0;
  readWithSharedBuffer(socket, () => (chunks += 1));
  socket.pause().resume().pause();
  await delay(50);
  expect(chunks).toBeLessThanOrEqual(1);
  await once(socket.resume(), 'close');
});
