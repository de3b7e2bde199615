/** Samples each broker's resident memory and the cluster's total disk usage once per second. */
import { lstatSync, readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';

const INTERVAL_MS = 1000;

/** Unit of the `blocks` field of `stat`, which is independent of the file system's block size. */
const STAT_BLOCK_BYTES = 512;

/**
 * @typedef {object} Sample
 * @property {number} atSeconds Time since sampling started.
 * @property {Readonly<Record<string, number>>} residentMib Resident memory by broker ID. NaN on systems other than
 * Linux.
 * @property {number} dataBytes Disk space allocated to the files in the data directory.
 * @property {number} freeBytes Free space on the data directory's file system that is available to unprivileged
 * users.
 */

export class ResourceSampler {
  #startMs = performance.now();
  #timer;
  /** @type {Sample[]} */
  #samples = [];

  /**
   * @param {import('./broker-processes.mjs').BrokerProcesses} processes The brokers to sample. Each must be running
   * or paused.
   * @param {string} folder
   * @param {(sample: Sample) => void} onSample
   */
  constructor(processes, folder, onSample) {
    const look = () => {
      const { bavail, bsize } = statfsSync(folder);
      const sample = {
        atSeconds: (performance.now() - this.#startMs) / 1000,
        residentMib: Object.fromEntries(
          processes.ids.map((id) => [id, processes.residentMib(id) ?? Number.NaN]),
        ),
        dataBytes: allocatedBytes(folder),
        freeBytes: bavail * bsize,
      };
      this.#samples.push(sample);
      onSample(sample);
    };
    this.#timer = setInterval(look, INTERVAL_MS);
    look();
  }

  get samples() {
    return this.#samples;
  }

  stop() {
    clearInterval(this.#timer);
  }
}

/**
 * @param {string} path
 * @returns {number}
 */
function allocatedBytes(path) {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  // A broker may have deleted the file since the directory was listed.
  if (stats === undefined) return 0;
  if (!stats.isDirectory()) return stats.blocks * STAT_BLOCK_BYTES;
  return namesIn(path).reduce((sum, name) => sum + allocatedBytes(join(path, name)), 0);
}

/** @param {string} folder */
function namesIn(folder) {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
