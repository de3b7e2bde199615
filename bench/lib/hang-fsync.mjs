/**
 * Simulates a disk stall in a broker process, into which this module is preloaded with `node --import`. While the
 * file named by BENCH_HANG_FSYNC_WHILE exists, fdatasync calls do not complete. Writes are also delayed, because a
 * write can be synchronous. The broker itself has no fault injection hook for this.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

/** Interval for checking whether the stall has ended, in milliseconds. */
const LOOK_MS = 5;

const flag = String(process.env['BENCH_HANG_FSYNC_WHILE']);
const { fdatasync, writev } = fs;

fs.fdatasync = (descriptor, callback) => {
  fdatasync(descriptor, (error) => answerOnceFree(() => callback(error)));
};
fs.writev = (descriptor, buffers, position, callback) => {
  writev(descriptor, buffers, position, (error, written) =>
    answerOnceFree(() => callback(error, written, buffers)),
  );
};
syncBuiltinESMExports();

/** @param {() => void} answer */
function answerOnceFree(answer) {
  if (fs.existsSync(flag)) setTimeout(answerOnceFree, LOOK_MS, answer);
  else answer();
}
