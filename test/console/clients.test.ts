/** The clients behind the console: few, and none while nobody looks. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { BellwetherClient } from '../../src/client/index.js';
import { Clients, type ShownUser } from '../../src/console/clients.js';

let opened: ShownUser[];
let closed: ShownUser[];
let clients: Clients;

beforeEach(() => {
  vi.useFakeTimers();
  opened = [];
  closed = [];
  clients = new Clients((shown) => {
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
  const alice = [clients.hold({ user: 'alice' }), clients.hold({ user: 'alice' })];
  clients.hold({ token: 'bob' }).release();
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
  clients.hold({ user: 'idle' }).release();
  const held = Array.from({ length: 16 }, (_, i) => clients.hold({ user: `u${i}` }));
  expect(closed).toEqual([{ user: 'idle' }]);
  expect(() => clients.hold({ user: 'late' })).toThrow(/limit of 16 concurrent users/);
  held[0]?.release();
  clients.hold({ user: 'late' });
  expect(closed).toEqual([{ user: 'idle' }, { user: 'u0' }]);
});

it('serves so many requests at a time that the probes have room', () => {
  const held = Array.from({ length: 64 }, () => clients.hold({}));
  expect(() => clients.hold({})).toThrow(/limit of 64 concurrent requests/);
  held[0]?.release();
  clients.hold({});
});

it('serves so many open pages that their requests have room', () => {
  const pages = Array.from({ length: 40 }, () => clients.hold({}, 'stream'));
  expect(() => clients.hold({}, 'stream')).toThrow(/limit of 40 open pages/);
  clients.hold({}).release();
  pages[0]?.release();
  clients.hold({}, 'stream');
});
