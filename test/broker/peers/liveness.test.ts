import { describe, expect, it } from 'vitest';
import { LIMITS } from '../../../src/broker/base/limits.js';
import { Rig } from '../liveness-rig.js';
import { HEARTBEAT_INTERVAL_MS, ISOLATED_TIMEOUT_MS } from '../../../src/broker/peers/liveness.js';
import { GAP_TIMEOUT_MS_MAX, SILENCE_HALF_LIFE_MS } from '../../../src/broker/peers/adaptive-timeout.js';
import { FAILURE_TIMEOUTS_DEFAULT } from '../../../src/broker/base/broker-options.js';

describe('Liveness', () => {
  it('takes a link for up only when both streams are open and a heartbeat came back', () => {
    const rig = new Rig();
    rig.liveness.start();
    rig.liveness.heartbeatStream('n2', true);
    rig.clock.advance(100);
    expect(rig.up).toBe(false);
    rig.liveness.heartbeatStream('n2', false);
    rig.liveness.dataStream('n2', true);
    rig.liveness.heartbeatStream('n2', true);
    expect(rig.up).toBe(false);
    rig.clock.advance(rig.delayMs);
    expect(rig.up).toBe(true);
    expect(rig.ups).toHaveLength(1);
  });

  it('stays up, and says so once, while heartbeats come back', () => {
    const rig = new Rig().connect();
    rig.clock.advance(60_000);
    expect(rig.up).toBe(true);
    expect([rig.ups.length, rig.downs.length]).toEqual([1, 0]);
  });

  it.each(['dataStream', 'heartbeatStream'] as const)('suspects at once when the %s ends', (stream) => {
    const rig = new Rig().connect();
    const nowMs = rig.clock.monotonicMs();
    rig.liveness[stream]('n2', false);
    expect(rig.downs).toEqual([{ atMs: nowMs, cause: 'CONNECTION_LOST' }]);
    expect(rig.up).toBe(false);
  });

  it('comes up again with a new stream, for which no late confirmation of the one before counts', () => {
    const rig = new Rig().connect();
    rig.clock.advance(1_000);
    const before = rig.sent.splice(0);
    rig.liveness.heartbeatStream('n2', false);
    rig.liveness.heartbeatStream('n2', true);
    expect([rig.up, rig.sent.length]).toEqual([false, 1]);
    for (const sequence of before) rig.liveness.confirmed('n2', sequence);
    expect(rig.up).toBe(false);
    rig.clock.advance(rig.delayMs);
    expect(rig.up).toBe(true);
  });

  it('stays up when a stream stands again that was never told as lost, and says that it was renewed', () => {
    const rig = new Rig().connect();
    rig.clock.advance(1_000);
    rig.liveness.heartbeatStream('n2', true);
    rig.liveness.dataStream('n2', true);
    expect([rig.up, rig.downs, rig.renewals.length]).toEqual([true, [], 1]);
    rig.answers = false;
    rig.clock.advance(2_000);
    expect(rig.downs).toMatchObject([{ cause: 'HEARTBEAT_MISSED' }]);
  });

  it('takes nobody for silent whose stream is being opened again, until that has ended', () => {
    for (const stands of [true, false]) {
      const rig = new Rig().connect();
      rig.clock.advance(1_000);
      rig.answers = false;
      rig.liveness.heartbeatStreamReconnecting('n2');
      rig.clock.advance(LIMITS.streamGraceMs - 1);
      expect(rig.up).toBe(true);
      rig.liveness.heartbeatStream('n2', stands);
      rig.clock.advance(FAILURE_TIMEOUTS_DEFAULT.heartbeatMsMin / 2);
      expect(rig.up).toBe(stands);
      rig.clock.advance(2 * GAP_TIMEOUT_MS_MAX);
      expect(rig.downs).toMatchObject([{ cause: stands ? 'HEARTBEAT_MISSED' : 'CONNECTION_LOST' }]);
    }
  });

  it('waits no longer for a stream that is opened again than it may take', () => {
    const rig = new Rig().connect();
    rig.clock.advance(1_000);
    rig.answers = false;
    rig.liveness.heartbeatStreamReconnecting('n2');
    rig.clock.advance(LIMITS.streamGraceMs + HEARTBEAT_INTERVAL_MS);
    expect(rig.downs).toMatchObject([{ cause: 'HEARTBEAT_MISSED' }]);
  });

  it('suspects a silent peer when the newest confirmed heartbeat was sent a timeout ago', () => {
    const rig = new Rig().connect();
    rig.clock.advance(4 * SILENCE_HALF_LIFE_MS);
    rig.answers = false;
    const silentMs = rig.clock.monotonicMs();
    rig.clock.advance(2 * GAP_TIMEOUT_MS_MAX);
    const [down] = rig.downs;
    expect(down?.cause).toBe('HEARTBEAT_MISSED');
    expect(down!.atMs - silentMs).toBeGreaterThan(
      FAILURE_TIMEOUTS_DEFAULT.heartbeatMsMin - HEARTBEAT_INTERVAL_MS,
    );
    expect(down!.atMs - silentMs).toBeLessThanOrEqual(
      FAILURE_TIMEOUTS_DEFAULT.heartbeatMsMin + HEARTBEAT_INTERVAL_MS,
    );
  });

  it('keeps a link up whose round-trip time is far above the timeout', () => {
    const rig = new Rig();
    rig.delayMs = 1_200;
    rig.connect().clock.advance(60_000);
    expect([rig.up, rig.downs]).toEqual([true, []]);
  });

  it('suspects no peer when the round-trip time to all of them rises at once', () => {
    const rig = new Rig().connect();
    rig.clock.advance(4 * SILENCE_HALF_LIFE_MS);
    rig.delayMs = 800;
    rig.clock.advance(10_000);
    expect(rig.downs).toEqual([]);
  });

  it('waits longer when all peers are silent, but not indefinitely', () => {
    const rig = new Rig().connect();
    rig.clock.advance(4 * SILENCE_HALF_LIFE_MS);
    rig.answers = rig.otherAnswers = false;
    rig.clock.advance(ISOLATED_TIMEOUT_MS - HEARTBEAT_INTERVAL_MS);
    expect(rig.downs).toEqual([]);
    rig.clock.advance(2 * HEARTBEAT_INTERVAL_MS);
    expect(rig.downs).toMatchObject([{ cause: 'HEARTBEAT_MISSED' }]);
  });

  it('does not suspect the peer that recovers last from a network-wide stall', () => {
    const rig = new Rig().connect();
    rig.clock.advance(4 * SILENCE_HALF_LIFE_MS);
    rig.answers = rig.otherAnswers = false;
    rig.clock.advance(600);
    rig.otherAnswers = true;
    rig.clock.advance(2 * HEARTBEAT_INTERVAL_MS);
    rig.answers = true;
    rig.clock.advance(1_000);
    expect(rig.downs).toEqual([]);
  });

  it('counts other data as a sign of life, until the acknowledgements are overdue too', () => {
    const rig = new Rig().connect();
    rig.clock.advance(4 * SILENCE_HALF_LIFE_MS);
    rig.answers = false;
    const startMs = rig.clock.monotonicMs();
    for (let i = 0; i < 100; i++) {
      rig.liveness.received('n2');
      rig.clock.advance(10);
    }
    expect(rig.downs.map(({ atMs }) => atMs - startMs)).toEqual([expect.closeTo(300, -2)]);
  });

  it('ignores the data of a peer that declines heartbeats', () => {
    const rig = new Rig().connect();
    rig.clock.advance(4 * SILENCE_HALF_LIFE_MS);
    rig.answers = false;
    for (let i = 0; i < 20; i++) {
      rig.liveness.confirmed('n2', 0);
      rig.liveness.received('n2');
      rig.clock.advance(10);
    }
    expect(rig.up).toBe(false);
  });

  it.each([
    [{ heartbeatMsMin: 900 }, {}, 900],
    [{}, { wasHeavyLately: true }, LIMITS.loadedTimeoutMs],
    [{}, { wasLaggingLately: true }, 1_000],
    [{ heartbeatMsMin: 400, heartbeatMsLagging: 0 }, { wasLaggingLately: true }, 400],
    [{ heartbeatMsMax: 400 }, { wasHeavyLately: true }, 400],
  ])('with bounds %o and workload %o, suspects a silent peer after %i ms', (bounds, workload, timeoutMs) => {
    const rig = new Rig(bounds).connect();
    Object.assign(rig.workload, workload);
    rig.clock.advance(1_000);
    rig.answers = false;
    rig.clock.advance(timeoutMs - 2 * HEARTBEAT_INTERVAL_MS);
    expect(rig.up).toBe(true);
    rig.clock.advance(3 * HEARTBEAT_INTERVAL_MS);
    expect(rig.up).toBe(false);
  });

  it('counts a link that carries only one way as down: what is heard of the peer does not matter', () => {
    const rig = new Rig().connect();
    rig.answers = false;
    rig.clock.advance(2 * GAP_TIMEOUT_MS_MAX);
    rig.liveness.confirmed('n2', 0);
    rig.liveness.confirmed('n2', 1_000_000);
    expect(rig.up).toBe(false);
  });

  it('suspects nobody for the time that its own event loop hung', () => {
    const rig = new Rig().connect();
    rig.clock.advance(10 * HEARTBEAT_INTERVAL_MS);
    rig.clock.hang(5_000);
    rig.clock.advance(10 * HEARTBEAT_INTERVAL_MS);
    expect(rig.downs).toEqual([]);
  });

  it('suspects nobody when an old answer is read before the first beat after a hang', () => {
    const rig = new Rig().connect();
    rig.answers = false;
    rig.clock.advance(2 * HEARTBEAT_INTERVAL_MS);
    const [last] = rig.sent.slice(-1);
    rig.clock.hang(5_000);
    rig.liveness.confirmed('n2', last!);
    rig.answers = true;
    rig.clock.advance(10 * HEARTBEAT_INTERVAL_MS);
    expect(rig.downs).toEqual([]);
  });

  it('allows no more than the timeout after a hang, whatever was confirmed before the beat', () => {
    const rig = new Rig().connect();
    rig.clock.hang(5_000);
    // In the turn after the hang, before the timer: a new stream, confirmed at once.
    rig.liveness.heartbeatStream('n2', true);
    rig.liveness.confirmed('n2', rig.sent.at(-1)!);
    rig.answers = false;
    rig.clock.advance(2 * GAP_TIMEOUT_MS_MAX);
    expect(rig.downs.map(({ cause }) => cause)).toContain('HEARTBEAT_MISSED');
  });

  it('leaves no timer behind when stopped, not even from within a beat', () => {
    const rig = new Rig().connect();
    rig.onDown = () => {
      rig.liveness.stop();
    };
    rig.answers = false;
    rig.clock.advance(2 * GAP_TIMEOUT_MS_MAX);
    expect(rig.downs).toHaveLength(1);
    expect(rig.clock.pendingTimers).toBe(0);
    const sent = rig.sent.length;
    rig.clock.advance(1_000);
    expect(rig.sent).toHaveLength(sent);
  });

  it('knows nothing of brokers that are no peers', () => {
    const { liveness } = new Rig().connect();
    liveness.dataStream('stranger', true);
    liveness.heartbeatStream('stranger', true);
    liveness.confirmed('stranger', 1);
    expect(liveness.isUp('stranger')).toBe(false);
  });

  it('tells that the link of a removed peer is down, and hears no more of it', () => {
    const rig = new Rig().connect();
    const sent = rig.sent.length;
    rig.liveness.remove('n2');
    expect(rig.downs.map(({ cause }) => cause)).toEqual(['CONNECTION_LOST']);
    rig.liveness.dataStream('n2', true);
    rig.liveness.heartbeatStream('n2', true);
    rig.liveness.confirmed('n2', sent);
    rig.clock.advance(10 * GAP_TIMEOUT_MS_MAX);
    expect([rig.up, rig.liveness.isConnectedTo('n2'), rig.sent.length]).toEqual([false, false, sent]);
    rig.liveness.remove('n2');
    expect(rig.downs).toHaveLength(1);
  });

  it('watches a peer afresh that was removed and added again', () => {
    const rig = new Rig().connect();
    rig.liveness.remove('n2');
    rig.liveness.add('n2');
    expect([rig.up, rig.liveness.isConnectedTo('n2')]).toEqual([false, false]);
    rig.liveness.dataStream('n2', true);
    rig.liveness.heartbeatStream('n2', true);
    rig.clock.advance(rig.delayMs);
    expect(rig.up).toBe(true);
  });

  it('keeps the link of a peer that is added twice', () => {
    const rig = new Rig().connect();
    rig.liveness.add('n2');
    expect([rig.up, rig.downs.length]).toEqual([true, 0]);
  });
});
