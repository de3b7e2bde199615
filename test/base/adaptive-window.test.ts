import { describe, expect, it } from 'vitest';
import { AdaptiveWindow } from '../../src/base/adaptive-window.js';

const MIN = 65_536;
const MAX = 67_108_864;

/** A simulated link on which the sender always fills the window. */
class Link {
  readonly window = new AdaptiveWindow(MIN, MAX);
  #nowMs = 0;

  /** Sends `rounds` windows. Returns the time that the last one took. */
  send(rounds: number, bytesPerMs: number, latencyMs: number): number {
    let durationMs = 0;
    for (let round = 0; round < rounds; round++) {
      const { bytes } = this.window;
      durationMs = Math.max(latencyMs, bytes / bytesPerMs);
      this.#nowMs += durationMs;
      this.window.recordCompleted(this.#nowMs, bytes, latencyMs);
    }
    return durationMs;
  }
}

describe('AdaptiveWindow', () => {
  it('starts at the minimum, or at the maximum if that is lower', () => {
    expect([new AdaptiveWindow(MIN, MAX).bytes, new AdaptiveWindow(MIN, 10).bytes]).toEqual([MIN, 10]);
  });

  it.each([2, 80, 400])('fills a link with a latency of %d ms and keeps the queue short', (latencyMs) => {
    const link = new Link();
    const durationMs = link.send(100, 10_000, latencyMs);
    expect(link.window.bytes).toBeGreaterThan(10_000 * latencyMs);
    expect(durationMs).toBeLessThanOrEqual(2 * latencyMs + 50);
  });

  it('stays within its bounds', () => {
    const link = new Link();
    link.send(100, Infinity, 100);
    expect(link.window.bytes).toBe(MAX);
    link.send(100, 1, 100);
    expect(link.window.bytes).toBe(MIN);
  });

  it('at most halves after one slow sample', () => {
    const link = new Link();
    link.send(100, 100_000, 100);
    const before = link.window.bytes;
    link.send(1, 1, 100);
    expect(link.window.bytes).toBe(before / 2);
  });

  it('does not change until a sample covers 100 ms and the latency', () => {
    const window = new AdaptiveWindow(MIN, MAX);
    window.recordCompleted(0, MAX, 1);
    window.recordCompleted(99, MAX, 1);
    window.recordCompleted(399, MAX, 400);
    expect(window.bytes).toBe(MIN);
    window.recordCompleted(400, MAX, 400);
    expect(window.bytes).toBe(MAX);
  });
});
