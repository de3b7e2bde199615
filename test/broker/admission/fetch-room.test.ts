import { describe, expect, it } from 'vitest';
import { FetchRoom } from '../../../src/broker/admission/fetch-room.js';
import { LIMITS } from '../../../src/broker/base/limits.js';
import { ManualClock } from '../manual-clock.js';
import { settled, Watched } from '../outcomes.js';

const LARGE_BYTES = 1_000_000;
const WAIT_MS = 2 * LIMITS.fetchLeaseMsMax;

async function full() {
  const clock = new ManualClock();
  const room = new FetchRoom(clock);
  let deliver = (): void => undefined;
  const lease = await room.enter(LIMITS.fetchRoomBytes, 0);
  lease!.holds(LIMITS.fetchRoomBytes, (listener) => (deliver = listener));
  return { clock, room, deliver };
}

describe('while an unread answer takes all room', () => {
  it('a large fetch waits until it is delivered, and a small one does not', async () => {
    const { clock, room, deliver } = await full();
    const large = room.enter(LARGE_BYTES, WAIT_MS);
    const watched = new Watched(large);
    expect(await room.enter(LIMITS.smallFetchBytes, 0)).toBeDefined();
    await settled();
    expect(watched.now.state).toBe('pending');
    deliver();
    expect(await large).toBeDefined();
    expect(clock.pendingTimers).toBe(0);
  });

  it('a fetch gives up with its time, or its client', async () => {
    const { clock, room } = await full();
    const client = new AbortController();
    const waits = [room.enter(LARGE_BYTES, 100), room.enter(LARGE_BYTES, WAIT_MS, client.signal)];
    clock.advance(100);
    client.abort();
    expect(await Promise.all(waits)).toEqual([undefined, undefined]);
  });

  it('it counts for a while only, and its late delivery frees nothing twice', async () => {
    const { clock, room, deliver } = await full();
    const next = room.enter(LIMITS.fetchRoomBytes, WAIT_MS);
    clock.advance(LIMITS.fetchLeaseMsMax);
    expect(await next).toBeDefined();
    deliver();
    expect(room.shareBytes).toBe(LIMITS.smallFetchBytes);
  });
});
