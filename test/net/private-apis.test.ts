import { createServer, Socket } from 'node:net';
import { Server } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import {
  http2ServersOf,
  interceptEvent,
  setInitialWindowSize,
  setReadBuffer,
} from '../../src/net/private-apis.js';

it('throws if an API that a limit depends on is missing', () => {
  for (const server of [{}, new Server(), { http2Servers: new Map([[{}, {}]]) }])
    expect(() => http2ServersOf(server)).toThrow(/cannot enforce .* limits on Node v.*grpc-js/);
  expect(() => interceptEvent(createServer(), 'connection', () => undefined)).toThrow('cannot enforce');
});

it('returns false if an API that only improves performance is missing', () => {
  expect(setInitialWindowSize({}, 1)).toBe(false);
  expect(setReadBuffer(new Socket(), Buffer.alloc(1), () => true)).toBe(false);
});

it('defers the existing listeners of an event, but not later ones', () => {
  const calls: unknown[] = [];
  const server = createServer().on('stream', (...args: unknown[]) => calls.push(args));
  let proceed = (): void => undefined;
  interceptEvent(server, 'stream', (_, each) => (proceed = each));
  server.on('stream', () => calls.push('later'));
  server.emit('stream', 1, 2);
  proceed();
  expect(calls).toEqual(['later', [1, 2]]);
});
