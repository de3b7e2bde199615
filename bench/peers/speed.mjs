/** Measures the throughput and single-record latency of each system without faults. */
import { spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { closedLoop } from '../lib/closed-loop.mjs';
import { percentile } from '../lib/stats.mjs';

/**
 * Warm-up time for each of the three workloads before the first round, in seconds. A new Node process needs about
 * ten seconds under load for JIT compilation.
 */
const WARM_UP_SECONDS = 4;

/** Unmeasured lead-in before each workload, which warms up idle connections, in seconds. */
const LEAD_IN_SECONDS = 0.5;

/** Delay between workloads in milliseconds, so that background work from one does not affect the next. */
const CALM_MS = 500;

/** Timeout for each write in milliseconds. No faults are injected here, so a timeout fails the benchmark. */
const WRITE_TIMEOUT_MS = 10_000;

const VALUE_BYTES_SMALL = 100;
const VALUE_BYTES_LARGE = 1_000;

const FIGURES = /** @type {const} */ (['per_second_100b', 'per_second_1kb', 'alone_p50_ms', 'alone_p99_ms']);

/** @typedef {Record<(typeof FIGURES)[number], number>} Figures */

/**
 * Results for one client of one system. Each metric has one value per round.
 *
 * @typedef {{ system: string, client: string } & Record<(typeof FIGURES)[number], number[]>} Measured
 */

/** @typedef {{ readonly system: import('./system.mjs').System, readonly cluster: import('./system.mjs').Cluster }} Started */

/**
 * Runs every client of every system once per round. The order rotates between rounds, so that noise on the machine
 * is spread across all clients.
 *
 * @param {readonly Started[]} started Healthy clusters. Each is idle while another is measured.
 * @param {object} options
 * @param {string} options.folder A directory on the file system that holds the data.
 * @param {number} options.rounds
 * @param {number} options.seconds Duration of each workload.
 * @param {(what: string) => void} options.progress
 * @returns {Promise<readonly Measured[]>}
 */
export async function measureSpeed(started, { folder, rounds, seconds, progress }) {
  const all = started.flatMap(({ system, cluster }) => {
    return cluster.clients.map((client) => ({
      cluster,
      client,
      measured: nothingOf(system.name, client.name),
    }));
  });
  for (const { cluster, client, measured } of all) {
    progress(`warming up: ${measured.system}, ${measured.client}`);
    await measureOnce(cluster, client, { folder, seconds: WARM_UP_SECONDS });
  }
  for (let round = 0; round < rounds; round += 1) {
    for (const turn of all.keys()) {
      const next = all[(round + turn) % all.length];
      if (next === undefined) continue;
      const { cluster, client, measured } = next;
      progress(
        `throughput and latency, round ${round + 1} of ${rounds}: ${measured.system}, ${measured.client}`,
      );
      const figures = await measureOnce(cluster, client, { folder, seconds });
      for (const name of FIGURES) measured[name].push(figures[name]);
    }
  }
  return all.map(({ measured }) => measured);
}

/**
 * Returns the median of each metric across the rounds.
 *
 * @param {Measured} measured
 * @returns {Figures}
 */
export function mediansOf(measured) {
  const medians = FIGURES.map((name) => [name, percentile(measured[name], 50)]);
  return /** @type {Figures} */ (Object.fromEntries(medians));
}

/**
 * Runs one client's three workloads in sequence: single-record latency, 100 B throughput and 1 KB throughput.
 *
 * @param {import('./system.mjs').Cluster} cluster
 * @param {import('./system.mjs').SpeedClient} client
 * @param {{ folder: string, seconds: number }} options
 * @returns {Promise<Figures>}
 */
async function measureOnce(cluster, client, { folder, seconds }) {
  const endpoint = cluster.endpointOf(await cluster.leader());
  const value = 'v'.repeat(VALUE_BYTES_SMALL);
  const alone = { inFlight: 1, call: () => client.write(endpoint, value, WRITE_TIMEOUT_MS) };
  await settled(folder);
  await closedLoop({ ...alone, seconds: LEAD_IN_SECONDS });
  const { p50_ms, p99_ms } = await closedLoop({ ...alone, seconds });
  const flood = async (/** @type {number} */ valueBytes) => {
    await settled(folder);
    await client.flood(endpoint, valueBytes, LEAD_IN_SECONDS);
    return client.flood(endpoint, valueBytes, seconds);
  };
  const small = await flood(VALUE_BYTES_SMALL);
  const large = await flood(VALUE_BYTES_LARGE);
  return { per_second_100b: small, per_second_1kb: large, alone_p50_ms: p50_ms, alone_p99_ms: p99_ms };
}

/**
 * Returns a throughput workload for a client that sends one record per call. The workload keeps `inFlight` calls in
 * flight.
 *
 * @param {import('./system.mjs').Write} write
 * @param {number} inFlight
 * @returns {import('./system.mjs').SpeedClient['flood']}
 */
export function floodOfCalls(write, inFlight) {
  return async (endpoint, valueBytes, seconds) => {
    const value = 'v'.repeat(valueBytes);
    const call = () => write(endpoint, value, WRITE_TIMEOUT_MS);
    const { calls_per_second } = await closedLoop({ inFlight, seconds, call });
    return calls_per_second;
  };
}

/**
 * @param {string} system
 * @param {string} client
 * @returns {Measured}
 */
function nothingOf(system, client) {
  return { system, client, per_second_100b: [], per_second_1kb: [], alone_p50_ms: [], alone_p99_ms: [] };
}

/**
 * Flushes the file system and waits briefly, so that one system's dirty pages do not slow down the next. The flush
 * is skipped if sync(1) is not installed.
 *
 * @param {string} folder
 */
async function settled(folder) {
  const child = spawn('sync', ['-f', folder], { stdio: 'ignore' });
  await new Promise((resolve) => {
    child.once('exit', resolve);
    child.once('error', resolve);
  });
  await pause(CALM_MS);
}
