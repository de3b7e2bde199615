import { once } from 'node:events';
import { connect, createServer, Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { ConnectionLimit, connectionQuotas } from '../../src/net/connection-limit.js';
import { admitConnections, listenAt } from '../../src/net/listen.js';

it.each([256, 1_024, 4_096, 65_536])('reserves descriptors for storage under a limit of %i', (limit) => {
  const { client, peer, http } = connectionQuotas(limit);
  expect(limit - client - peer - http).toBeGreaterThanOrEqual(Math.min(limit / 2, 256));
});

it('fits 5,000 clients under a limit of 8,192, and bounds an unlimited process', () => {
  expect(connectionQuotas(8_192).client).toBeGreaterThan(5_000);
  expect(connectionQuotas(Infinity)).toEqual({ client: 50_000, peer: 512, http: 100 });
});

it('admits peers when clients are at their limit, and reuses the slot of a closed connection', () => {
  const warnings: string[] = [];
  const limit = new ConnectionLimit(256, (text) => warnings.push(text));
  const admitted = (type: 'client' | 'peer'): Socket[] =>
    Array.from({ length: 256 }, () => new Socket()).filter((socket) => limit.admit(type, socket));
  const clients = admitted('client');
  expect(clients).toHaveLength(limit.quotas.client);
  expect(admitted('peer')).toHaveLength(limit.quotas.peer);
  clients[0]?.emit('close');
  expect(admitted('client')).toHaveLength(1);
  expect(warnings).toEqual([expect.stringContaining('ulimit -n')]);
});

it('closes a rejected connection before the server sees it, and survives a failed accept', async () => {
  const seen: Socket[] = [];
  const server = createServer((socket) => seen.push(socket));
  admitConnections(server, () => false);
  const port = await listenAt(server, '127.0.0.1:0');
  onTestFinished(() => void server.close());
  server.emit('error', new Error('accept EMFILE'));
  await once(connect(port, '127.0.0.1').resume(), 'close');
  expect(seen).toEqual([]);
});
