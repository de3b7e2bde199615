/** Reads process statistics from the Linux /proc file system. */
import { readFileSync } from 'node:fs';

/** Clock ticks per second (USER_HZ), which is 100 on all Linux platforms that Node supports. */
const TICKS_PER_SECOND = 100;

/**
 * Returns the resident memory of a process in MiB, or undefined if /proc is unavailable.
 *
 * @param {number} pid
 */
export function residentMibOf(pid) {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return Math.round(Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1]) / 1024);
  } catch {
    return undefined;
  }
}

/**
 * Returns the CPU time of a process in seconds, with a resolution of 10 ms, or NaN if /proc is unavailable.
 *
 * @param {number} pid
 */
export function cpuSecondsOf(pid) {
  try {
    // Fields 14 and 15 are the user and system time. Skip past field 2, the process name, because it can contain
    // spaces.
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
  } catch {
    return Number.NaN;
  }
}
