/**
 * Per-topic produce and consume counters. To limit cardinality, only the busiest topics get their own series. All
 * other topics are aggregated into a single series.
 */

import type { Registry, Sample } from './registry.js';

/**
 * Maximum number of topics that get a dedicated series. The same limit applies to (consumer group, topic) pairs.
 */
export const OWN_SERIES_MAX = 200;

/** Label value of the series that aggregates all topics without their own series. */
export const OTHERS = '_other';

/**
 * Decay factor applied to recent traffic on each call to `rank`. With a call every two seconds, the half-life is
 * about one minute.
 */
const DECAY_PER_RANKING = 0.98;

interface Totals {
  records: number;
  bytes: number;
  readBytes: number;
}

interface Traffic extends Totals {
  /** Exponentially decayed sum of bytes produced and consumed. */
  recentBytes: number;
  hasSeries: boolean;
}

export class TopicTraffic {
  readonly #topics = new Map<string, Traffic>();
  /**
   * Total traffic of topics without a dedicated series. When a topic gets a series, its earlier traffic stays in
   * this total, because counters must not decrease.
   */
  readonly #others: Totals = { records: 0, bytes: 0, readBytes: 0 };
  #withSeries = 0;

  constructor(registry: Registry) {
    const counters = [
      ['produce_records_total', 'Records produced, by topic.', 'records'],
      ['produce_bytes_total', 'Record batch bytes produced, by topic.', 'bytes'],
      ['consume_bytes_total', 'Record batch bytes fetched by clients, by topic.', 'readBytes'],
    ] as const;
    for (const [name, help, total] of counters) {
      registry.collectSeries('counter', name, help, () => this.#samples(total));
    }
  }

  /** Number of topics that do not have their own series. */
  get dropped(): number {
    return this.#topics.size - this.#withSeries;
  }

  recordProduce(topic: string, records: number, bytes: number): void {
    const into = this.#count(topic, bytes);
    into.records += records;
    into.bytes += bytes;
  }

  recordFetch(topic: string, bytes: number): void {
    this.#count(topic, bytes).readBytes += bytes;
  }

  #count(topic: string, bytes: number): Totals {
    const traffic = this.#topics.get(topic) ?? this.#addTopic(topic);
    traffic.recentBytes += bytes;
    return traffic.hasSeries ? traffic : this.#others;
  }

  #addTopic(topic: string): Traffic {
    const hasSeries = this.#withSeries < OWN_SERIES_MAX;
    if (hasSeries) this.#withSeries += 1;
    const traffic = { records: 0, bytes: 0, readBytes: 0, recentBytes: 0, hasSeries };
    this.#topics.set(topic, traffic);
    return traffic;
  }

  /** Removes deleted topics and assigns series to the busiest topics. Call periodically. */
  rank(exists: (topic: string) => boolean): void {
    for (const topic of this.#topics.keys()) if (!exists(topic)) this.#topics.delete(topic);
    const byBytes = [...this.#topics.values()].sort((a, b) => weightOf(b) - weightOf(a));
    byBytes.forEach((traffic, place) => {
      traffic.hasSeries = place < OWN_SERIES_MAX;
      traffic.recentBytes *= DECAY_PER_RANKING;
    });
    this.#withSeries = Math.min(byBytes.length, OWN_SERIES_MAX);
  }

  *#samples(total: keyof Totals): Generator<Sample> {
    for (const [topic, traffic] of this.#topics) {
      if (traffic.hasSeries) yield { labels: { topic }, value: traffic[total] };
    }
    yield { labels: { topic: OTHERS }, value: this.#others[total] };
  }
}

/**
 * Returns a topic's ranking weight. For hysteresis, a topic keeps its dedicated series until another topic has
 * twice as much traffic.
 */
function weightOf({ recentBytes, hasSeries }: Traffic): number {
  return hasSeries ? 2 * recentBytes + 1 : recentBytes;
}
