/**
 * Types for ceilings. A ceiling measures one component in isolation, which gives an upper bound for the code that
 * uses it.
 */

/**
 * @typedef {object} Ceiling
 * @property {string} what
 * @property {string} bounds The Bellwether operation for which this measurement is an upper bound.
 * @property {(seconds: number) => Promise<Figures>} run Runs the measurement for the given number of seconds.
 */

/**
 * @typedef {object} Figures
 * @property {number} [mb_per_second] Throughput in units of 10^6 bytes.
 * @property {number} [per_second] Number of writes, calls or batches per second.
 * @property {number} [p50_ms]
 * @property {number} [p99_ms]
 * @property {number} [us_each] Microseconds per operation, for CPU-bound work.
 */

/**
 * Measurements that share a resource, such as a file or a server process.
 *
 * @typedef {object} Group
 * @property {readonly Ceiling[]} ceilings
 * @property {() => Promise<void>} close
 */

export const KIB = 1024;

/**
 * Formats a size in KiB or MiB for the report.
 *
 * @param {number} bytes A multiple of 1 KiB.
 */
export function sizeName(bytes) {
  return bytes % (KIB * KIB) === 0 ? `${bytes / KIB / KIB} MiB` : `${bytes / KIB} KiB`;
}
