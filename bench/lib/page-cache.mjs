/**
 * Fills the page cache to resemble a long-running machine, on which new file pages replace cached ones. If a
 * hypervisor reclaims free memory, writing to a previously free page costs up to ten times as much (2 us per KiB
 * instead of 0.2 us), which would distort the results.
 */
import { closeSync, ftruncateSync, openSync, readSync } from 'node:fs';
import { freemem } from 'node:os';
import { join } from 'node:path';

/** Minimum memory to leave free for the benchmarked processes, in bytes. */
const LEFT_FREE_BYTES = 2 * 2 ** 30;

const READ_BYTES = 2 ** 20;

/**
 * Fills the page cache by reading a sparse file, which uses no disk space. The kernel reuses these pages for later
 * file writes until none are left.
 *
 * @param {string} folder Directory in which the sparse file is created. This function does not remove the file.
 * @param {number} gib Maximum amount to fill. 0 disables filling.
 * @param {(text: string) => void} progress
 * @returns {string[]} A note for the report, or no notes if filling is disabled.
 */
export function fillPageCache(folder, gib, progress) {
  if (gib === 0) return [];
  const bytes = Math.floor(Math.min(gib * 2 ** 30, Math.max(0, freemem() - LEFT_FREE_BYTES)));
  const filled = `${(bytes / 2 ** 30).toFixed(1)} GiB of the page cache`;
  progress(`filling ${filled}`);
  const file = openSync(join(folder, 'page-cache'), 'w+');
  try {
    ftruncateSync(file, bytes);
    const buffer = Buffer.alloc(READ_BYTES);
    for (let at = 0; at < bytes; at += READ_BYTES) readSync(file, buffer, 0, READ_BYTES, at);
  } finally {
    closeSync(file);
  }
  return [`filled ${filled} before measuring, so file writes reuse cached pages instead of free memory`];
}
