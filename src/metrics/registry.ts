/**
 * Counters, gauges and histograms, rendered in the Prometheus text format.
 *
 * This module is performance-critical: every write updates metrics, and a scrape must render thousands of series
 * without delaying a heartbeat. Existing Prometheus client packages are ten times slower at updating and at
 * rendering.
 */

import { invariant } from '../base/invariant.js';

/** Prefix of all metric names except the standard `process_` metrics. */
const PREFIX = 'bellwether_';

/** Maximum number of series per metric. Observations for additional label sets are dropped. */
const SERIES_MAX = 256;

/** Number of finite histogram buckets. Their upper bounds double from 0.5 ms to 16 s. */
const BUCKETS = 16;
const FIRST_BUCKET_MS = 0.5;
const LAST_BUCKET_MS = FIRST_BUCKET_MS * 2 ** (BUCKETS - 1);

/** Characters that must be escaped in a label value. */
const SPECIAL = /["\\\n]/;

/** The `le` label of each histogram bucket, ending with the `+Inf` bucket. */
const BUCKET_LABELS = [
  ...Array.from(
    { length: BUCKETS },
    (_, bucket) => `le="${String((FIRST_BUCKET_MS * 2 ** bucket) / 1_000)}"`,
  ),
  'le="+Inf"',
];

export class Counter {
  value = 0;

  add(amount = 1): void {
    this.value += amount;
  }
}

/** A histogram of durations. Values are observed in milliseconds and exported in seconds. */
export class Histogram {
  readonly #counts = new Float64Array(BUCKETS + 1);
  #sumMs = 0;

  observe(ms: number): void {
    this.#sumMs += ms;
    const place = Math.ceil(Math.min(ms, 2 * LAST_BUCKET_MS) / FIRST_BUCKET_MS) - 1;
    const bucket = place <= 0 ? 0 : 32 - Math.clz32(place);
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1;
  }

  /**
   * Appends the histogram's samples to `lines`.
   *
   * @param labels Labels formatted by `labelText`.
   */
  write(lines: string[], name: string, labels: string): void {
    const others = labels === '' ? '' : `${labels},`;
    let count = 0;
    BUCKET_LABELS.forEach((le, bucket) => {
      count += this.#counts[bucket] ?? 0;
      lines.push(`${name}_bucket{${others}${le}} ${String(count)}`);
    });
    lines.push(line(`${name}_sum`, labels, this.#sumMs / 1_000), line(`${name}_count`, labels, count));
  }
}

export type Labels = Readonly<Record<string, string>>;

/** One labelled value returned by a metric's collection callback. */
export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

/** The series of one metric, keyed by label set. */
export class Labelled<Label extends string, Metric> {
  readonly #create: () => Metric;
  /** Series keyed by their formatted labels. */
  readonly #series = new Map<string, Metric>();

  constructor(make: () => Metric) {
    this.#create = make;
  }

  /** Returns the series with these labels, creating it if necessary. Always pass the labels in the same order. */
  of(labels: Readonly<Record<Label, string>>): Metric {
    const text = labelText(labels);
    const known = this.#series.get(text);
    if (known !== undefined) return known;
    const metric = this.#create();
    if (this.#series.size < SERIES_MAX) this.#series.set(text, metric);
    return metric;
  }

  get series(): ReadonlyMap<string, Metric> {
    return this.#series;
  }
}

interface Family {
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly write: (lines: string[], name: string) => void;
}

export class Registry {
  readonly #families = new Map<string, Family>();

  counter(name: string, help: string): Counter {
    const counter = new Counter();
    this.collect('counter', name, help, () => counter.value);
    return counter;
  }

  counters<Label extends string>(name: string, help: string): Labelled<Label, Counter> {
    const counters = new Labelled<Label, Counter>(() => new Counter());
    this.#add('counter', name, help, (lines, full) => {
      for (const [labels, { value }] of counters.series) lines.push(line(full, labels, value));
    });
    return counters;
  }

  histogram(name: string, help: string): Histogram {
    const histogram = new Histogram();
    this.#add('histogram', name, help, (lines, full) => histogram.write(lines, full, ''));
    return histogram;
  }

  histograms<Label extends string>(name: string, help: string): Labelled<Label, Histogram> {
    const histograms = new Labelled<Label, Histogram>(() => new Histogram());
    this.#add('histogram', name, help, (lines, full) => {
      for (const [labels, histogram] of histograms.series) histogram.write(lines, full, labels);
    });
    return histograms;
  }

  /**
   * Registers a metric whose value is read at scrape time. `read` must be cheap, because it blocks the event loop.
   */
  collect(type: 'counter' | 'gauge', name: string, help: string, read: () => number | boolean): void {
    this.#add(type, name, help, (lines, full) => lines.push(line(full, '', Number(read()))));
  }

  /** Registers a labelled metric whose samples are read at scrape time. */
  collectSeries(type: 'counter' | 'gauge', name: string, help: string, read: () => Iterable<Sample>): void {
    this.#add(type, name, help, (lines, full) => {
      for (const { labels, value } of read()) lines.push(line(full, labelText(labels), value));
    });
  }

  #add(type: Family['type'], name: string, help: string, write: Family['write']): void {
    const full = name.startsWith('process_') ? name : `${PREFIX}${name}`;
    invariant(!this.#families.has(full), 'a metric name must be registered only once', { name: full });
    this.#families.set(full, { type, help, write });
  }

  /** Renders all metrics in the Prometheus text format, version 0.0.4. */
  text(): string {
    const lines: string[] = [];
    for (const [name, { type, help, write }] of this.#families) {
      lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`);
      write(lines, name);
    }
    return `${lines.join('\n')}\n`;
  }
}

function line(name: string, labels: string, value: number): string {
  const text = Number.isFinite(value) ? String(value) : value > 0 ? '+Inf' : 'NaN';
  return labels === '' ? `${name} ${text}` : `${name}{${labels}} ${text}`;
}

function labelText(labels: Labels): string {
  let text = '';
  for (const name in labels) {
    const value = labels[name] ?? '';
    const escaped = SPECIAL.test(value) ? value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n') : value;
    text += `${text === '' ? '' : ','}${name}="${escaped}"`;
  }
  return text;
}
