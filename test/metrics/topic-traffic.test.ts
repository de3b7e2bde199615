import { describe, expect, it } from 'vitest';
import { Registry } from '../../src/metrics/registry.js';
import { OWN_SERIES_MAX, TopicTraffic } from '../../src/metrics/topic-traffic.js';

class Rig {
  readonly registry = new Registry();
  readonly traffic = new TopicTraffic(this.registry);

  /** Records written, by topic. */
  get written(): ReadonlyMap<string, number> {
    const lines = this.registry.text().matchAll(/^bellwether_produce_records_total\{topic="(.+)"\} (\d+)$/gm);
    return new Map([...lines].map(([, topic = '', count]) => [topic, Number(count)]));
  }
}

const EXISTS = (): boolean => true;

describe('the traffic of topics', () => {
  it('is told by topic, in both directions', () => {
    const { registry, traffic } = new Rig();
    traffic.recordProduce('orders', 3, 100);
    traffic.recordFetch('orders', 50);
    expect(registry.text()).toContain('\nbellwether_produce_records_total{topic="orders"} 3\n');
    expect(registry.text()).toContain('\nbellwether_produce_bytes_total{topic="orders"} 100\n');
    expect(registry.text()).toContain('\nbellwether_consume_bytes_total{topic="orders"} 50\n');
  });

  it('of the busiest topics has series, that of the others one', () => {
    const rig = new Rig();
    for (let i = 0; i < OWN_SERIES_MAX + 50; i++) rig.traffic.recordProduce(`t${i}`, 1, i);
    expect(rig.written.size).toBe(OWN_SERIES_MAX + 1);
    expect(rig.written.get('_other')).toBe(50);
    expect(rig.traffic.dropped).toBe(50);
    for (let round = 0; round < 3; round++) {
      rig.traffic.recordProduce('t249', 1, 10_000);
      rig.traffic.rank(EXISTS);
    }
    rig.traffic.recordProduce('t249', 1, 1);
    expect(rig.written.has('t249')).toBe(true);
    expect(rig.written.size).toBe(OWN_SERIES_MAX + 1);
  });

  it('never falls, though a topic loses its series and gets it back', () => {
    const rig = new Rig();
    const seen = new Map<string, number>();
    const fallen: string[] = [];
    for (let round = 0; round < 50; round++) {
      for (let i = 0; i < OWN_SERIES_MAX + 20; i++) {
        const isBusy = (i + round) % 7 === 0;
        rig.traffic.recordProduce(`t${i}`, 1, isBusy ? 10_000 : 1);
      }
      rig.traffic.rank(EXISTS);
      for (const [topic, count] of rig.written) {
        if (count < (seen.get(topic) ?? 0)) fallen.push(topic);
        seen.set(topic, count);
      }
    }
    expect(fallen).toEqual([]);
  });

  it('of a topic that is gone is forgotten', () => {
    const rig = new Rig();
    rig.traffic.recordProduce('old', 1, 1);
    rig.traffic.rank((topic) => topic !== 'old');
    expect([...rig.written.keys()]).toEqual(['_other']);
  });
});
