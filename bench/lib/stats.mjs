/** Statistics helpers: percentiles, medians and latency histograms. */
import { createHistogram } from 'node:perf_hooks';

const NANOSECONDS_PER_MS = 1e6;

/**
 * Returns the nearest-rank percentile, which is always one of the measured values.
 *
 * @param {readonly number[]} values The values, in any order.
 * @param {number} percent A percentage in the range (0, 100].
 * @returns {number} The percentile, or NaN if `values` is empty.
 */
export function percentile(values, percent) {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil((percent / 100) * sorted.length) - 1)] ?? Number.NaN;
}

/**
 * Returns the p50, p90, maximum and count of a small set of measurements.
 *
 * @param {readonly number[]} valuesMs
 */
export function summary(valuesMs) {
  return {
    p50_ms: percentile(valuesMs, 50),
    p90_ms: percentile(valuesMs, 90),
    max_ms: percentile(valuesMs, 100),
    samples: valuesMs.length,
  };
}

/**
 * Returns the largest difference between consecutive timestamps in a sorted list, or 0 if there are fewer than two.
 *
 * @param {readonly number[]} timesMs
 */
export function longestGap(timesMs) {
  let longestMs = 0;
  for (let i = 1; i < timesMs.length; i += 1) {
    longestMs = Math.max(longestMs, (timesMs[i] ?? 0) - (timesMs[i - 1] ?? 0));
  }
  return longestMs;
}

/** Records call latencies in a fixed-size histogram with three significant digits. */
export class Latencies {
  #histogram = createHistogram({ figures: 3 });

  /** @param {number} ms */
  add(ms) {
    this.#histogram.record(Math.max(1, Math.round(ms * NANOSECONDS_PER_MS)));
  }

  get figures() {
    const at = (/** @type {number} */ percent) => this.#histogram.percentile(percent) / NANOSECONDS_PER_MS;
    return {
      p50_ms: at(50),
      p99_ms: at(99),
      max_ms: this.#histogram.max / NANOSECONDS_PER_MS,
      samples: this.#histogram.count,
    };
  }
}

/**
 * Returns the median of each metric across runs, which limits the effect of an outlier. The result includes the
 * individual runs.
 *
 * @param {readonly Readonly<Record<string, number>>[]} runs One or more runs with the same metrics.
 */
export function medianOfRuns(runs) {
  const names = Object.keys(runs[0] ?? {});
  const medians = names.map((name) => [
    name,
    percentile(
      runs.map((run) => run[name] ?? Number.NaN),
      50,
    ),
  ]);
  return { ...Object.fromEntries(medians), runs };
}
