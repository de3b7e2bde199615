/** Reads the process's file descriptor limit, and keeps storage working while no descriptor is available. */

import * as fs from 'node:fs';
import { devNull } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { isOutOfDescriptors } from './storage-errors.js';

const RETRY_INTERVAL_MS = 20;
/** Maximum number of retries of one operation, which take about a minute. */
const RETRIES_MAX = 3_000;

/** Returns the soft limit on open file descriptors, or Infinity if the platform has none. */
export function descriptorLimit(): number {
  const limit = Number(limitFromProc() ?? limitFromReport());
  return limit > 0 ? limit : Infinity;
}

function limitFromProc(): string | undefined {
  try {
    return /^Max open files +(\S+)/m.exec(fs.readFileSync('/proc/self/limits', 'utf8'))?.[1];
  } catch {
    return undefined;
  }
}

/** The diagnostic report is slower than /proc, but is available on all platforms. */
function limitFromReport(): unknown {
  const settings: typeof process.report & { excludeNetwork?: boolean } = process.report;
  const { excludeNetwork = false } = settings;
  // Otherwise the report performs a blocking DNS lookup for each open socket.
  settings.excludeNetwork = true;
  const report: { userLimits?: { open_files?: { soft?: unknown } } } = process.report.getReport();
  settings.excludeNetwork = excludeNetwork;
  return report.userLimits?.open_files?.soft;
}

/**
 * Runs an operation that opens a file, and retries while it fails with EMFILE or ENFILE. Such a failure has no effect
 * on the disk. To the rest of the broker, the wait looks like a slow disk.
 */
export async function retryWithoutDescriptor<T>(
  open: () => Promise<T>,
  retriesMax = RETRIES_MAX,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await open();
    } catch (error) {
      if (!isOutOfDescriptors(error) || retries >= retriesMax) throw error;
    }
    await setTimeout(RETRY_INTERVAL_MS);
  }
}

/** A descriptor that is kept open so that a synchronous read, which cannot wait, can take its place. */
let spare: number | undefined;

export function reserveSpareDescriptor(): void {
  try {
    spare ??= fs.openSync(devNull, 'r');
  } catch {
    // The next synchronous read tries again.
  }
}

/** Runs a synchronous operation that opens and closes one file. Uses the spare descriptor if no other is available. */
export function withSpareDescriptor<T>(act: () => T): T {
  try {
    return act();
  } catch (error) {
    if (!isOutOfDescriptors(error) || spare === undefined) throw error;
    fs.closeSync(spare);
    spare = undefined;
    return act();
  } finally {
    reserveSpareDescriptor();
  }
}
