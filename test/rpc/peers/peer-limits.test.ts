/** The size limits of the inter-broker listener, and the keepalive of a link, over real connections. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { credentials, status } from '@grpc/grpc-js';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { AppendEntriesRequest, RaftServiceClient } from '../../../gen/bellwether/raft/v1/raft_service.js';
import { MemoryBudget } from '../../../src/base/memory-pool.js';
import type { PeerEvents, PeerIdentity } from '../../../src/broker/base/peer-port.js';
import { APPEND_OPENING, FLAG, FRAME, frame, STREAM } from '../../../src/rpc/direct/frames.js';
import { KEEPALIVE_INTERVAL_MS, SILENT_INTERVALS_MAX } from '../../../src/rpc/direct/keepalive.js';
import { createGrpcServer } from '../../../src/rpc/grpc-server.js';
import { dialAppends } from '../../../src/rpc/peers/append-call.js';
import { senderOf } from '../../../src/rpc/peers/convert-raft.js';
import { PeerLink } from '../../../src/rpc/peers/peer-link.js';
import { PeerService } from '../../../src/rpc/peers/peer-service.js';
import { heartbeatChannelOptions, serverOptions } from '../../../src/wire/channel-options.js';

function identityOf(broker: string): PeerIdentity {
  const versions = { metadataIndex: 0, featureLevel: 2, version: '0.2.0' };
  return { clusterId: 'c', broker, incarnation: 'disk', peerAddress: '', kafkaAddress: '', ...versions };
}

/** Peer events that do nothing, except for the given ones. */
function eventsOf(broker: string, events: Partial<PeerEvents>): PeerEvents {
  const known: Record<string | symbol, unknown> = {
    identity: identityOf(broker),
    load: undefined,
    ...events,
  };
  const handler = {
    get: (_: object, name: string | symbol) => (name in known ? known[name] : () => undefined),
  };
  return new Proxy({}, handler) as PeerEvents;
}

const sender = senderOf(identityOf('n2'), 'n1');
const LARGE = Buffer.alloc(1_000_000);
const LARGE_APPEND = AppendEntriesRequest.create({
  appends: [{ groupId: 1, term: 1, entries: [{ term: 1, kind: 1, payload: LARGE }] }],
});

async function listen() {
  const budget = new MemoryBudget(16 * 2 ** 20);
  const server = createGrpcServer({
    channelOptions: serverOptions('peer'),
    partialRequests: { budget, stallMsMax: 60_000 },
    onWarning: expect.fail,
  });
  const appends: unknown[] = [];
  const events = eventsOf('n1', {
    appendsReceived: (_, received) => appends.push(...received),
    submitRequested: () => Promise.resolve({ index: 1, result: Buffer.alloc(0) } as never),
    isLinkUp: () => true,
  });
  const service = new PeerService({
    events,
    onInternalError: String,
    onPeerContact: String,
    hosts: () => [],
  });
  service.serve(server);
  const port = await server.bind('127.0.0.1:0');
  onTestFinished(() => {
    service.close();
    return server.close(0);
  });
  return { port, address: `127.0.0.1:${String(port)}`, budget, appends };
}

function grpcClient(address: string): RaftServiceClient {
  const client = new RaftServiceClient(address, credentials.createInsecure(), heartbeatChannelOptions());
  onTestFinished(() => client.close());
  return client;
}

describe('before a peer is admitted', () => {
  const ping = frame(FRAME.PING, FLAG.NONE, STREAM.CONNECTION, Buffer.alloc(8));

  it.each([
    ['announces a large message', frame(FRAME.DATA, FLAG.NONE, STREAM.CALL, Buffer.of(0, 0, 2, 0, 0))],
    ['sends only pings', Buffer.alloc(10_000 * ping.length, ping)],
  ])('a direct connection that %s is closed', async (_, bytes) => {
    const { port, budget } = await listen();
    const socket = connect(port, '127.0.0.1').on('error', () => undefined);
    socket.resume().write(Buffer.concat([APPEND_OPENING, bytes]));
    await expect.poll(() => socket.destroyed).toBe(true);
    expect(budget.usedBytes).toBe(0);
  });

  it('a partial handshake on a direct connection counts against the budget', async () => {
    const { port, budget } = await listen();
    const socket = connect(port, '127.0.0.1');
    const prefix = frame(FRAME.DATA, FLAG.NONE, STREAM.CALL, Buffer.of(0, 0, 0, 1, 0));
    socket.write(Buffer.concat([APPEND_OPENING, prefix]));
    await expect.poll(() => budget.usedBytes).toBe(256);
    socket.destroy();
    await expect.poll(() => budget.usedBytes).toBe(0);
  });

  it('a large unary request is rejected, and it is accepted afterwards', async () => {
    const client = grpcClient((await listen()).address);
    const submit = (payload: Buffer): Promise<unknown> =>
      new Promise((resolve) => client.submit({ sender, groupId: 0, kind: 1, payload }, resolve));
    expect(await submit(LARGE)).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    expect(await submit(Buffer.of(1))).toBeNull();
    expect(await submit(LARGE)).toBeNull();
  });

  it('a large first message on a grpc-js stream is rejected', async () => {
    const stream = grpcClient((await listen()).address).appendEntries();
    stream.write({ ...LARGE_APPEND, sender });
    expect(await once(stream, 'error')).toMatchObject([{ code: status.RESOURCE_EXHAUSTED }]);
  });
});

describe('after a peer is admitted', () => {
  it('a direct connection may send large messages', async () => {
    const { address, appends } = await listen();
    const call = dialAppends(address, undefined);
    call.send(AppendEntriesRequest.create({ sender }));
    call.send(LARGE_APPEND);
    await expect.poll(() => appends.length).toBe(1);
  });

  it('a grpc-js stream may send large messages and thousands of appends', async () => {
    const { address, appends, budget } = await listen();
    const stream = grpcClient(address).appendEntries();
    stream.on('error', () => undefined).write(AppendEntriesRequest.create({ sender }));
    await once(stream, 'data');
    stream.write(LARGE_APPEND);
    const many = Array.from({ length: 20_000 }, () => ({ groupId: 1, term: 1 }));
    stream.write(AppendEntriesRequest.create({ appends: many }));
    await expect.poll(() => appends.length, { timeout: 10_000 }).toBe(20_001);
    expect(budget.usedBytes).toBe(0);
  });
});

describe('a link whose packets are dropped', () => {
  afterEach(() => void vi.useRealTimers());

  async function openLink() {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const { port } = await listen();
    const pairs: { near: Socket; far: Socket; isData: boolean }[] = [];
    const proxy = createServer((near) => {
      const far = connect(port, '127.0.0.1').on('error', () => undefined);
      near.on('error', () => undefined).on('close', () => far.destroy());
      near.once('data', (first: Buffer) => pairs.push({ near, far, isData: first.includes('appends1') }));
      near.pipe(far).pipe(near);
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    const state = { isUp: true, opened: [] as string[], heartbeats: 0 };
    const events = eventsOf('n2', {
      isLinkUp: () => state.isUp,
      roundTripMs: () => 1_000,
      dataStreamOpened: () => state.opened.push('data'),
      heartbeatStreamOpened: () => state.opened.push('heartbeat'),
      heartbeatConfirmed: () => (state.heartbeats += 1),
    });
    const link = new PeerLink('n1', [`127.0.0.1:${String((proxy.address() as AddressInfo).port)}`], events);
    onTestFinished(() => {
      link.close();
      proxy.close();
    });
    link.start();
    await until(() => state.opened.length === 2);
    state.opened = [];
    const drop = (isData: boolean): void => {
      for (const { near, far } of pairs.filter((pair) => pair.isData === isData)) far.unpipe(near);
    };
    return { link, state, drop };
  }

  /** `expect.poll` would advance the fake timers. */
  async function until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise((resolve) => setImmediate(resolve));
  }

  it('keeps its connections while it is up, and replaces them after it goes down', async () => {
    const { link, state, drop } = await openLink();
    drop(true);
    drop(false);
    vi.advanceTimersByTime(60 * KEEPALIVE_INTERVAL_MS);
    state.isUp = false;
    vi.advanceTimersByTime(SILENT_INTERVALS_MAX * KEEPALIVE_INTERVAL_MS);
    await new Promise((resolve) => link.client.timeoutNow({ sender, groups: [] }, resolve).cancel());
    expect(link.client).toBeDefined();
    expect(state.opened).toEqual([]);
    vi.advanceTimersByTime(KEEPALIVE_INTERVAL_MS);
    await until(() => state.opened.length === 2);
  });

  it('replaces the data connection if heartbeats still arrive', async () => {
    const { link, state, drop } = await openLink();
    drop(true);
    for (let sequence = 1; sequence <= SILENT_INTERVALS_MAX + 1; sequence++) {
      link.sendHeartbeat(sequence);
      await until(() => state.heartbeats === sequence);
      vi.advanceTimersByTime(KEEPALIVE_INTERVAL_MS);
    }
    await until(() => state.opened.length > 0);
    expect(state.opened).toEqual(['data']);
  });
});
