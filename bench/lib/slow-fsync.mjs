/**
 * Simulates a slow disk in a broker process, into which this module is preloaded with `node --import`. While the
 * file named by BENCH_SLOW_FSYNC_WHILE exists, every fsync takes BENCH_SLOW_FSYNC_MS longer. Writes to a file that
 * was opened with O_DSYNC count as fsyncs. Other writes are not delayed.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const flag = String(process.env['BENCH_SLOW_FSYNC_WHILE']);
const delayMs = Number(process.env['BENCH_SLOW_FSYNC_MS']);
const { open, close, fdatasync, fsync, writev } = fs;

/** File descriptors that were opened with O_DSYNC. */
const synchronous = new Set();

fs.open = (path, flags, ...rest) => {
  if (typeof flags !== 'number' || (flags & fs.constants.O_DSYNC) === 0) return open(path, flags, ...rest);
  const callback = rest.pop();
  return open(path, flags, ...rest, (error, descriptor) => {
    if (error === null) synchronous.add(descriptor);
    callback(error, descriptor);
  });
};
fs.close = (descriptor, callback) => {
  synchronous.delete(descriptor);
  close(descriptor, callback);
};
fs.fdatasync = (descriptor, callback) => fdatasync(descriptor, delayed(callback));
fs.fsync = (descriptor, callback) => fsync(descriptor, delayed(callback));
fs.writev = (descriptor, buffers, position, callback) => {
  writev(descriptor, buffers, position, synchronous.has(descriptor) ? delayed(callback) : callback);
};
syncBuiltinESMExports();

// Directories are fsynced through a FileHandle, whose class Node does not export.
const sample = await fs.promises.open(new URL(import.meta.url));
const fileHandle = Object.getPrototypeOf(sample);
await sample.close();
const syncHandle = fileHandle.sync;
fileHandle.sync = async function sync() {
  await syncHandle.call(this);
  await new Promise((resolve) => delayed(resolve)());
};

/** @param {(...results: unknown[]) => void} callback */
function delayed(callback) {
  return (/** @type {unknown[]} */ ...results) => {
    if (fs.existsSync(flag)) setTimeout(callback, delayMs, ...results);
    else callback(...results);
  };
}
