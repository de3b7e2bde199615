/** The clients behind the console: few, and none while nobody looks. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { BellwetherClient } from '../../src/client/index.js';
import { ClientPool, type UserCredentials } from '../../src/console/clients.js';

let opened: UserCredentials[];
let closed: UserCredentials[];
let clients: ClientPool;

beforeEach(() => {
  vi.useFakeTimers();
  opened = [];
  closed = [];
  clients = new ClientPool((shown) => {
    opened.push(shown);
    const close = (): Promise<void> => Promise.resolve(void closed.push(shown));
    return { close } as BellwetherClient;
  });
});

afterEach(() => {
  clients.close();
  vi.useRealTimers();
});

it('each user has one, which is closed once nobody has used it for ten seconds', () => {
  const alice = [clients.acquire({ user: 'alice' }), clients.acquire({ user: 'alice' })];
  clients.acquire({ token: 'bob' }).release();
  expect(opened).toEqual([{ user: 'alice' }, { token: 'bob' }]);
  vi.advanceTimersByTime(10_000);
  expect(closed).toEqual([{ token: 'bob' }]);
  for (const { release } of alice) {
    vi.advanceTimersByTime(10_000);
    release();
    release();
  }
  expect(clients.size).toBe(1);
  vi.advanceTimersByTime(10_000);
  expect([closed.length, clients.size]).toEqual([2, 0]);
});

it('a further user takes the place of one who does not look, or is told that there is none', () => {
  clients.acquire({ user: 'idle' }).release();
  const held = Array.from({ length: 16 }, (_, i) => clients.acquire({ user: `u${i}` }));
  expect(closed).toEqual([{ user: 'idle' }]);
  expect(() => clients.acquire({ user: 'late' })).toThrow(/limit of 16 concurrent users/);
  held[0]?.release();
  clients.acquire({ user: 'late' });
  expect(closed).toEqual([{ user: 'idle' }, { user: 'u0' }]);
});

it('serves so many requests at a time that the probes have room', () => {
  const held = Array.from({ length: 64 }, () => clients.acquire({}));
  expect(() => clients.acquire({})).toThrow(/limit of 64 concurrent requests/);
  held[0]?.release();
  clients.acquire({});
});

it('serves so many open pages that their requests have room', () => {
  const pages = Array.from({ length: 40 }, () => clients.acquire({}, 'stream'));
  expect(() => clients.acquire({}, 'stream')).toThrow(/limit of 40 open pages/);
  clients.acquire({}).release();
  pages[0]?.release();
  clients.acquire({}, 'stream');
});
