import { describe, expect, it } from 'vitest';
import {
  FETCH_LEASE_MS_MAX,
  FetchMemoryBudget,
  SMALL_FETCH_BYTES_MAX,
} from '../../../src/service/admission/fetch-memory-budget.js';
import { MemoryBudget } from '../../../src/base/memory-pool.js';
import { ManualClock } from '../../broker/manual-clock.js';
import { settled, Watched } from '../../broker/outcomes.js';

const LIMIT_BYTES = 134_217_728;
/** The part of the budget that large fetches can use. */
const FETCH_BUDGET_BYTES = (LIMIT_BYTES * 7) / 8;
const LARGE_BYTES = 1_000_000;
const WAIT_MS = 2 * FETCH_LEASE_MS_MAX;

async function full() {
  const clock = new ManualClock();
  const room = new FetchMemoryBudget(new MemoryBudget(LIMIT_BYTES), clock);
  let deliver = (): void => undefined;
  const lease = await room.acquire(FETCH_BUDGET_BYTES, 0);
  lease!.retain(FETCH_BUDGET_BYTES, (listener) => (deliver = listener));
  return { clock, room, deliver };
}

describe('while an unread answer takes all room', () => {
  it('a large fetch waits until it is delivered, and a small one does not', async () => {
    const { clock, room, deliver } = await full();
    const large = room.acquire(LARGE_BYTES, WAIT_MS);
    const watched = new Watched(large);
    expect(await room.acquire(SMALL_FETCH_BYTES_MAX, 0)).toBeDefined();
    await settled();
    expect(watched.now.state).toBe('pending');
    deliver();
    expect(await large).toBeDefined();
    expect(clock.pendingTimers).toBe(0);
  });

  it('a fetch gives up with its time, or its client', async () => {
    const { clock, room } = await full();
    const client = new AbortController();
    const waits = [room.acquire(LARGE_BYTES, 100), room.acquire(LARGE_BYTES, WAIT_MS, client.signal)];
    clock.advance(100);
    client.abort();
    expect(await Promise.all(waits)).toEqual([undefined, undefined]);
  });

  it('it counts for a while only, and its late delivery frees nothing twice', async () => {
    const { clock, room, deliver } = await full();
    const next = room.acquire(FETCH_BUDGET_BYTES, WAIT_MS);
    clock.advance(FETCH_LEASE_MS_MAX);
    expect(await next).toBeDefined();
    deliver();
    expect(room.bytesPerFetchMax).toBe(SMALL_FETCH_BYTES_MAX);
  });
});
