/** Describes the hardware and system load for benchmark reports. */
import { statfsSync } from 'node:fs';
import { availableParallelism, cpus, loadavg, platform, release, totalmem } from 'node:os';

/** File system names by their Linux statfs(2) magic number. */
const FILE_SYSTEMS = new Map([
  [0x01021994, 'tmpfs'],
  [0xef53, 'ext4'],
  [0x58465342, 'xfs'],
  [0x9123683e, 'btrfs'],
  [0x794c7630, 'overlayfs'],
  [0x2fc12fc1, 'zfs'],
]);

/** Maximum load average per core before a benchmark starts. A higher load adds a warning to the report. */
const BUSY_SHARE_MAX = 0.25;

/**
 * Returns a description of the machine and its current load. Call it before the first measurement.
 *
 * @param {string} folder Directory that holds the broker data.
 */
export function describeMachine(folder) {
  const type = statfsSync(folder).type;
  return {
    cores: availableParallelism(),
    cpu_model: cpus()[0]?.model ?? 'unknown',
    memory_gib: Math.round(totalmem() / 2 ** 30),
    node: process.version,
    system: `${platform()} ${release()}`,
    file_system: FILE_SYSTEMS.get(type) ?? `type 0x${type.toString(16)}`,
    load_average_before: loadavg().map((load) => Math.round(load * 100) / 100),
  };
}

/**
 * Returns warnings about conditions on the machine that distort the results.
 *
 * @param {ReturnType<typeof describeMachine>} machine
 * @returns {string[]}
 */
export function warningsOf(machine) {
  const warnings = [];
  const [load = 0] = machine.load_average_before;
  if (load > machine.cores * BUSY_SHARE_MAX) {
    warnings.push(
      `the machine was already busy (load average ${load} on ${machine.cores} cores); compare only ratios`,
    );
  }
  if (machine.file_system === 'tmpfs') {
    warnings.push(
      'the data is on tmpfs, where fsync has no cost; use --data to select a directory on a disk',
    );
  }
  return warnings;
}
