/** The direct call against itself, and against grpc-js, which serves it in the first release. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  AppendEntriesRequest,
  AppendEntriesResponse,
  RaftServiceService,
} from '../../../gen/bellwether/raft/v1/raft_service.js';
import { LIMITS } from '../../../src/broker/base/limits.js';
import { socketAddress } from '../../../src/base/config.js';
import { APPEND_OPENING, SERVER_OPENING } from '../../../src/rpc/direct/frames.js';
import { createGrpcServer } from '../../../src/rpc/grpc-server.js';
import { acceptAppends, dialAppends } from '../../../src/rpc/peers/append-call.js';

type GrpcCall = ServerDuplexStream<AppendEntriesRequest, AppendEntriesResponse>;
interface Serving {
  readonly grpc?: (call: GrpcCall) => void;
  readonly direct?: (socket: Socket) => void;
}

const MEBIBYTE = 2 ** 20;
const BYTES = randomBytes(MEBIBYTE);

function request(...sizes: number[]): AppendEntriesRequest {
  const entries = sizes.map((size) => ({ term: 1, payload: BYTES.subarray(MEBIBYTE - size) }));
  return AppendEntriesRequest.create({
    appends: [
      { groupId: 1, readRound: 7, entries },
      { groupId: 2, entries },
    ],
  });
}

/** An answer that proves what has arrived. */
function receipt(arrived: AppendEntriesRequest): AppendEntriesResponse {
  return AppendEntriesResponse.create({
    sender: { brokerId: String(crc32(AppendEntriesRequest.encode(arrived).finish())) },
  });
}

function answer(socket: Socket) {
  const stream = acceptAppends(socket, () => undefined);
  stream.onMessage((arrived) => stream.send(receipt(arrived)));
  return stream;
}

async function listen({ grpc, direct }: Serving, receiveWindowBytes = 4 * MEBIBYTE): Promise<string> {
  const server = createGrpcServer({ receiveWindowBytes, onWarning: () => undefined });
  if (grpc !== undefined) server.server.addService(RaftServiceService, { appendEntries: grpc });
  const port = await server.bind('127.0.0.1:0');
  if (direct !== undefined) server.divert(APPEND_OPENING, direct);
  onTestFinished(() => server.close(0));
  return `127.0.0.1:${port}`;
}

function dial(address: string) {
  const state = { call: dialAppends(address, undefined), answers: [] as unknown[], isClosed: false };
  state.call.onMessage(({ sender }) => state.answers.push(sender?.brokerId));
  state.call.onClosed(() => (state.isClosed = true));
  onTestFinished(() => state.call.close());
  return state;
}

afterEach(() => void vi.useRealTimers());

describe('a direct call', () => {
  const grpc = (call: GrpcCall) =>
    call.on('data', (arrived: AppendEntriesRequest) => call.write(receipt(arrived)));

  it.each([
    ['a direct listener', { direct: answer }, undefined],
    ['grpc-js', { grpc }, undefined],
    ['grpc-js with small windows', { grpc }, 65_535],
  ])('carries messages of all sizes to %s, whole and in order', async (_, serving, windowBytes) => {
    const { call, answers } = dial(await listen(serving, windowBytes));
    const sent = [
      AppendEntriesRequest.create(),
      request(0, 1, 4_095, 4_096, 0),
      ...Array.from({ length: 10 }, (__, i) => request(MEBIBYTE - i, 16_380 + i)),
      request(5),
    ];
    for (const each of sent) call.send(each);
    await expect
      .poll(() => answers, { timeout: 10_000 })
      .toEqual(sent.map((each) => receipt(each).sender?.brokerId));
    expect(call.bufferedBytes).toBe(0);
  });

  it('carries more than the largest window of HTTP/2', { timeout: 60_000 }, async () => {
    const direct = (socket: Socket) => {
      const stream = acceptAppends(socket, () => undefined);
      stream.onMessage(() => stream.send(AppendEntriesResponse.create()));
    };
    const { call } = dial(await listen({ direct }));
    for (let sentBytes = 0; sentBytes <= 2 ** 31; sentBytes += 2 * MEBIBYTE) {
      call.send(request(MEBIBYTE));
      await new Promise((resolve) => call.onMessage(resolve));
    }
    expect(call.bufferedBytes).toBe(0);
  });

  it.each<[string, Serving]>([
    ['does not serve it', {}],
    ['ends it', { grpc: (call) => call.write(AppendEntriesResponse.create(), () => call.end()) }],
    [
      'speaks another protocol',
      { direct: (socket) => socket.resume().write('HTTP/1.1 400 Bad Request\r\n') },
    ],
  ])('closes when the listener %s', async (_, serving) => {
    const state = dial(await listen(serving));
    await expect.poll(() => state.isClosed).toBe(true);
  });

  it.each(['', 'no port', '127.0.0.1:99999'])('closes when its address is "%s"', async (address) => {
    const state = dial(address);
    state.call.send(request(1));
    await expect.poll(() => state.isClosed).toBe(true);
  });

  it('closes when more than its bound waits for the listener', async () => {
    const state = dial(await listen({ grpc: () => undefined }));
    for (let bytes = 0; bytes < 2 * LIMITS.peerBufferBytesMax; bytes += 2 * MEBIBYTE)
      state.call.send(request(MEBIBYTE));
    expect(state.call.bufferedBytes).toBeLessThanOrEqual(LIMITS.peerBufferBytesMax);
    await expect.poll(() => state.isClosed).toBe(true);
  });

  it.each<[string, Serving, boolean]>([
    [
      'closes when the listener falls silent',
      { direct: (socket) => socket.resume().write(SERVER_OPENING) },
      true,
    ],
    [
      'stays when the listener has paused',
      {
        direct: (socket) => {
          const stream = answer(socket);
          stream.onMessage(() => stream.pause());
        },
      },
      false,
    ],
    ['stays when grpc-js has nothing to say', { grpc: () => undefined }, false],
  ])('%s', async (_, serving, isClosed) => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    const state = dial(await listen(serving));
    state.call.send(request(1));
    for (let second = 0; second < 20; second++) {
      await delay(10);
      vi.advanceTimersByTime(1_000);
    }
    expect(state.isClosed).toBe(isClosed);
  });
});

describe('a listener that diverts', () => {
  it.each([
    ['takes an opening that comes in pieces', APPEND_OPENING, 1],
    [
      'leaves one to grpc-js that differs in its last byte',
      Buffer.from(APPEND_OPENING).fill(0, APPEND_OPENING.length - 1),
      0,
    ],
  ])('%s', async (_, opening, taken) => {
    const direct = vi.fn(answer);
    const socket = connect({ ...socketAddress(await listen({ direct })), noDelay: true });
    for (const byte of opening) {
      socket.write(Buffer.of(byte));
      await delay(1);
    }
    await once(socket, 'data');
    socket.destroy();
    expect(direct).toHaveBeenCalledTimes(taken);
  });
});
