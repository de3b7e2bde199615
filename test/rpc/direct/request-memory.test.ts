import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { MemoryBudget } from '../../../src/base/memory-pool.js';
import {
  RECENT_REQUEST_MS_MAX,
  type RequestHolder,
  RequestMemory,
} from '../../../src/rpc/direct/request-memory.js';

const MIB = 2 ** 20;

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

function listener() {
  const budget = new MemoryBudget(16 * MIB);
  const memory = new RequestMemory({ budget, stallMsMax: 30_000 });
  const aborted: string[] = [];
  const hold = (name: string, mebibytes: number, isAdmitted = false): RequestHolder => {
    const holder = { isAdmitted, abort: () => void aborted.push(name) };
    memory.update(holder, mebibytes * MIB);
    return holder;
  };
  return { budget, memory, aborted, hold };
}

it('keeps a small, recent request while another listener exceeds the budget', () => {
  const { budget, aborted, hold } = listener();
  budget.add(20 * MIB);
  hold('small', 1);
  hold('large', 2);
  expect(aborted).toEqual(['large']);
  vi.advanceTimersByTime(2 * RECENT_REQUEST_MS_MAX);
  expect(aborted).toEqual(['large', 'small']);
  expect(budget.usedBytes).toBe(20 * MIB);
});

it('aborts the oldest small requests if they fill the budget themselves', () => {
  const { aborted, hold } = listener();
  for (let i = 0; i < 18; i++) hold(String(i), 1);
  expect(aborted).toEqual(['0', '1']);
});

it('aborts other callers instead of an admitted peer, which has no idle timeout', () => {
  const { budget, memory, aborted, hold } = listener();
  const peer = hold('peer', 12, true);
  hold('stranger', 8);
  vi.advanceTimersByTime(120_000);
  expect(aborted).toEqual(['stranger']);
  memory.release(peer);
  expect(budget.usedBytes).toBe(0);
});

it('limits admitted peers to one maximum-size message per broker', () => {
  const { aborted, hold } = listener();
  for (let i = 0; i < 8; i++) hold(String(i), 16, true);
  expect(aborted).toEqual(['0']);
});
