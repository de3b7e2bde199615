import { describe, expect, it } from 'vitest';
import { Registry } from '../../src/metrics/registry.js';
import { SLOW_WRITE_LOG_INTERVAL_MS, WritePhases, WriteTimes } from '../../src/metrics/write-phases.js';

/** A write that came at `fromMs`: held for 100 ms, checked for 10, on the disk after 30, on a quorum after 150. */
function slow(fromMs: number): WriteTimes {
  const times = new WriteTimes(fromMs);
  times.admittedMs = fromMs + 100;
  times.appendedMs = fromMs + 110;
  times.durableMs = fromMs + 140;
  times.replicatedMs = fromMs + 260;
  return times;
}

describe('the phases of a write', () => {
  it('are told of a slow one, each with its milliseconds', () => {
    const phases = new WritePhases(new Registry());
    expect(phases.acknowledged('all', slow(0), 300)).toEqual({
      ms: 300,
      held: 100,
      appended: 10,
      durable: 30,
      replicated: 150,
      answered: 40,
      untold: 0,
    });
  });

  it('are told once in a while, with how many others there were', () => {
    const phases = new WritePhases(new Registry());
    phases.acknowledged('all', slow(0), 300);
    expect(phases.acknowledged('all', slow(10), 310)).toBeUndefined();
    expect(phases.acknowledged('all', slow(20), 320)).toBeUndefined();
    const laterMs = 300 + SLOW_WRITE_LOG_INTERVAL_MS;
    expect(phases.acknowledged('all', slow(laterMs - 300), laterMs)).toMatchObject({ untold: 2 });
    expect(phases.acknowledged('all', slow(2 * laterMs), 2 * laterMs + 300)).toMatchObject({ untold: 0 });
  });

  it('are counted of every write, as far as it came', () => {
    const registry = new Registry();
    const phases = new WritePhases(registry);
    const times = new WriteTimes(0);
    times.appendedMs = 2;
    expect(phases.acknowledged('none', times, 3)).toBeUndefined();
    const text = registry.text();
    expect(text).toContain('\nbellwether_produce_seconds_sum{acks="none"} 0.003\n');
    expect(text).toContain('\nbellwether_produce_phase_seconds_sum{phase="appended"} 0.002\n');
    expect(text).toContain('\nbellwether_produce_phase_seconds_count{phase="durable"} 0\n');
  });
});
