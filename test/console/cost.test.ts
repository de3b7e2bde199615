/** A console at which nobody looks: no client, no question. */
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { BellwetherClient, LeadershipChange, WatchLeadershipOptions } from '../../src/client/index.js';
import { Console } from '../../src/console/console.js';
import type { HttpRequest } from '../../src/http/http-server.js';

let clients: number;
let maps: number;
let page: Console;

beforeEach(() => {
  vi.useFakeTimers();
  [clients, maps] = [0, 0];
  page = new Console({
    ...{ broker: 'n1', version: '1.0.0', mayManage: false, hosts: new Set() },
    identify: () => ({ user: undefined, isAdmitted: true }),
    map: () => {
      maps += 1;
      return Promise.resolve({ brokers: ['n1'], alive: [true], controller: 0, sequence: 0, topics: [] });
    },
    clientAddress: (address) => address,
    connect: () => {
      clients += 1;
      const close = (): Promise<void> => Promise.resolve(void (clients -= 1));
      return { close, watchLeadership: silence } as Partial<BellwetherClient> as BellwetherClient;
    },
    onInternalError: (error) => {
      throw error;
    },
  });
});

afterEach(() => {
  vi.useRealTimers();
});

/** A watch to which nothing comes. */
function silence({ signal }: WatchLeadershipOptions = {}): AsyncIterable<LeadershipChange> {
  const next = (): Promise<IteratorReturnResult<undefined>> =>
    new Promise((resolve) => {
      signal?.addEventListener('abort', () => resolve({ done: true, value: undefined }));
    });
  return { [Symbol.asyncIterator]: () => ({ next }) };
}

function ask(name: string, signal: AbortSignal): HttpRequest {
  return {
    ...{ method: 'GET', path: `/console/api/${name}`, query: new URLSearchParams() },
    headers: { host: '127.0.0.1' },
    caller: { address: '127.0.0.1:1', hasTls: false },
    signal,
    body: () => Promise.resolve(undefined),
  };
}

/** Has a page open until `gone`. */
async function open(gone: AbortSignal): Promise<void> {
  const { body } = await page.reply(ask('events', gone));
  if (typeof body === 'string' || body instanceof Uint8Array) throw new Error('this is no stream');
  for await (const _ of body) if (gone.aborted) return;
}

it('costs something for as long as a page is open, and nothing before or after', async () => {
  await vi.advanceTimersByTimeAsync(60_000);
  expect([clients, maps]).toEqual([0, 0]);
  const gone = new AbortController();
  const read = open(gone.signal);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(clients).toBe(1);
  expect(maps).toBeGreaterThan(50);
  gone.abort();
  await read;
  const asked = maps;
  await vi.advanceTimersByTimeAsync(60_000);
  expect([clients, maps - asked]).toEqual([0, 0]);
});

it('costs little more with many pages: they look at the same map', async () => {
  const pages = Array.from({ length: 20 }, () => new AbortController());
  const read: Promise<void>[] = [];
  for (const { signal } of pages) {
    read.push(open(signal));
    await vi.advanceTimersByTimeAsync(70);
  }
  maps = 0;
  await vi.advanceTimersByTimeAsync(10_000);
  expect([clients, maps]).toEqual([1, 10]);
  for (const gone of pages) gone.abort();
  await Promise.all(read);
});
