import { describe, expect, it } from 'vitest';
import { InvariantError } from '../../src/base/invariant.js';
import { Registry } from '../../src/metrics/registry.js';

/** The lines of the text that tell of `name`, without help and type. */
function samples(registry: Registry, name: string): string[] {
  return registry
    .text()
    .split('\n')
    .filter((line) => line.startsWith(`bellwether_${name}`));
}

describe('the text of metrics', () => {
  it('has help, type and value of each, counters from the start', () => {
    const registry = new Registry();
    const counter = registry.counter('a_total', 'Counts.');
    registry.collect('gauge', 'process_b', 'Is kept.', () => true);
    expect(registry.text()).toBe(
      '# HELP bellwether_a_total Counts.\n# TYPE bellwether_a_total counter\nbellwether_a_total 0\n' +
        '# HELP process_b Is kept.\n# TYPE process_b gauge\nprocess_b 1\n',
    );
    counter.add();
    counter.add(2);
    expect(samples(registry, 'a_total')).toEqual(['bellwether_a_total 3']);
  });

  it('escapes what a label may hold, and tells infinities as Prometheus does', () => {
    const registry = new Registry();
    const counters = registry.counters<'topic'>('a_total', 'Counts.');
    counters.of({ topic: 'a"b\\c\nd' }).add();
    registry.collect('gauge', 'free', 'Is free.', () => Infinity);
    expect(samples(registry, 'a_total')).toEqual(['bellwether_a_total{topic="a\\"b\\\\c\\nd"} 1']);
    expect(samples(registry, 'free')).toEqual(['bellwether_free +Inf']);
  });

  it.each([
    [0, '0.0005'],
    [0.5, '0.0005'],
    [0.501, '0.001'],
    [1, '0.001'],
    [1.001, '0.002'],
    [16_384, '16.384'],
    [16_385, '+Inf'],
    [1e12, '+Inf'],
  ])('puts %d ms into the bucket up to %s s, and into all above it', (ms, first) => {
    const registry = new Registry();
    registry.histogram('a_seconds', 'Takes.').observe(ms);
    const buckets = samples(registry, 'a_seconds_bucket');
    expect(buckets).toHaveLength(17);
    expect(buckets.find((line) => line.endsWith(' 1'))).toBe(`bellwether_a_seconds_bucket{le="${first}"} 1`);
    expect(buckets.at(-1)).toBe('bellwether_a_seconds_bucket{le="+Inf"} 1');
    expect(samples(registry, 'a_seconds_sum')).toEqual([`bellwether_a_seconds_sum ${ms / 1_000}`]);
    expect(samples(registry, 'a_seconds_count')).toEqual(['bellwether_a_seconds_count 1']);
  });

  it('has a bound of series for each metric, whatever the labels are', () => {
    const registry = new Registry();
    const counters = registry.counters<'peer'>('a_total', 'Counts.');
    for (let i = 0; i < 1_000; i++) counters.of({ peer: `n${i}` }).add();
    expect(samples(registry, 'a_total')).toHaveLength(256);
  });

  it('has one meaning for each name', () => {
    const registry = new Registry();
    registry.counter('a_total', 'Counts.');
    expect(() => registry.counter('a_total', 'Counts something else.')).toThrow(InvariantError);
  });
});
