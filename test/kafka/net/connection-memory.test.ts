import { expect, it } from 'vitest';
import { MemoryPool } from '../../../src/base/memory-pool.js';
import { ConnectionMemory } from '../../../src/kafka/net/connection-memory.js';

/** The `requests` budget is 200 bytes and the `responses` budget is 100 bytes. */
function setUp() {
  const pool = new MemoryPool(1_600);
  const closed: string[] = [];
  const connection = (name: string, unreadMs = 0) => ({
    unreadMs: () => unreadMs,
    destroy: () => void closed.push(name),
  });
  return { ...pool.budgets, memory: new ConnectionMemory(pool), closed, connection };
}

it('closes the oldest partial request when the shared budget is exceeded', () => {
  const { requests, memory, closed, connection } = setUp();
  requests.add(100);
  memory.setBuffered(connection('old'), 80);
  const recent = connection('recent');
  memory.setBuffered(recent, 60);
  expect([closed, requests.usedBytes]).toEqual([['old'], 160]);
  memory.release(recent);
  expect(requests.usedBytes).toBe(100);
});

it('keeps small requests when another listener has filled the budget', () => {
  const { requests, memory, closed, connection } = setUp();
  requests.add(200);
  memory.setBuffered(connection('small'), 10);
  expect(closed).toEqual([]);
});

it('counts all unread bytes, and closes only stalled consumers', () => {
  const { responses, memory, closed, connection } = setUp();
  memory.setUnread(connection('reading'), 150, true);
  memory.setUnread(connection('stalled', Infinity), 10, true);
  expect(responses.usedBytes).toBe(160);
  memory.check(0);
  expect([closed, responses.usedBytes]).toEqual([['stalled'], 150]);
});

it('limits responses without records immediately', () => {
  const { memory, closed, connection } = setUp();
  for (const name of ['a', 'b', 'c']) memory.setUnread(connection(name), 40, false);
  expect(closed).toEqual(['a']);
});
