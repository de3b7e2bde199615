/** Summarizes the memory and disk samples of a run as peak usage and growth trend. */
import { percentile } from './stats.mjs';

/** @typedef {import('./resource-sampler.mjs').Sample} Sample */

/**
 * Maximum percentage by which median memory can rise from the second to the last fifth of a run without being
 * reported as growth.
 */
const TREND_PERCENT_MAX = 10;

/** Minimum run duration for reporting a trend, in seconds. The memory of a newly started broker always grows. */
const TREND_SECONDS_MIN = 120;

/**
 * Returns the report row for one broker's memory usage.
 *
 * @param {string} what
 * @param {string} id Broker ID.
 * @param {readonly Sample[]} samples
 * @param {number} seconds Planned duration of the run. If the run stopped early, the later medians are NaN.
 * @returns {import('./context.mjs').Row}
 */
export function brokerRow(what, id, samples, seconds) {
  const early = medianOfFifth(id, samples, seconds, 2);
  const late = medianOfFifth(id, samples, seconds, 5);
  return {
    case: 'memory',
    what,
    resident_max_mib: mostOf(id, samples),
    early_mib: early,
    middle_mib: medianOfFifth(id, samples, seconds, 3),
    late_mib: late,
    trend_percent: (late / early - 1) * 100,
    samples: samples.length,
    runs: samples.map(({ atSeconds, residentMib }) => [Math.round(atSeconds * 10) / 10, residentMib[id]]),
  };
}

/**
 * @param {string} id
 * @param {readonly Sample[]} samples
 * @param {number} seconds
 * @param {number} residentMibMax
 */
export function verdictNote(id, samples, seconds, residentMibMax) {
  const most = mostOf(id, samples);
  const size = `peak ${most} MiB, ${most <= residentMibMax ? 'within' : 'ABOVE'} the benchmark threshold of ${residentMibMax} MiB`;
  const early = medianOfFifth(id, samples, seconds, 2);
  const late = medianOfFifth(id, samples, seconds, 5);
  if (Number.isNaN(late / early) || seconds < TREND_SECONDS_MIN)
    return `memory ${id}: ${size}; the run was too short to determine a trend`;
  const percent = (late / early - 1) * 100;
  const verdict = percent <= TREND_PERCENT_MAX ? 'no growth' : 'GROWING';
  return `memory ${id}: ${size}; median ${early} MiB in the second fifth of the run and ${late} MiB in the last: ${verdict}`;
}

/**
 * @param {readonly Sample[]} samples
 * @param {number} keptBytes Total retention size of the partitions on one broker.
 */
export function diskNote(samples, keptBytes) {
  const most = Math.max(...samples.map(({ dataBytes }) => dataBytes));
  const last = samples.at(-1)?.dataBytes ?? Number.NaN;
  const free = Math.min(...samples.map(({ freeBytes }) => freeBytes));
  return (
    `memory: total disk usage peaked at ${gb(most)} and ended at ${gb(last)}; each broker retains ` +
    `${gb(keptBytes)} of records; minimum free disk space was ${gb(free)}`
  );
}

/**
 * @param {number} tookSeconds
 * @param {number} seconds
 * @param {number} freeBytesMin
 */
export function ranOutNote(tookSeconds, seconds, freeBytesMin) {
  return (
    `memory: STOPPED EARLY after ${Math.round(tookSeconds)} of ${seconds} s because free disk space fell below ` +
    `${gb(freeBytesMin)}; the results cover only part of the run`
  );
}

/**
 * @param {string} id
 * @param {readonly Sample[]} samples
 */
function mostOf(id, samples) {
  return Math.max(...samples.map(({ residentMib }) => residentMib[id] ?? Number.NaN));
}

/**
 * @param {string} id
 * @param {readonly Sample[]} samples
 * @param {number} seconds
 * @param {number} fifth The fifth of the run to use, from 1 to 5.
 */
function medianOfFifth(id, samples, seconds, fifth) {
  const from = ((fifth - 1) * seconds) / 5;
  const within = samples.filter(({ atSeconds }) => atSeconds >= from && atSeconds < from + seconds / 5);
  return percentile(
    within.map(({ residentMib }) => residentMib[id] ?? Number.NaN),
    50,
  );
}

/** @param {number} bytes */
function gb(bytes) {
  return `${(bytes / 1e9).toFixed(1)} GB`;
}
