/** Helpers that wait for a condition or a promise with a timeout. */
import { setTimeout as pause } from 'node:timers/promises';

/** Default timeout in milliseconds, which is long enough for any operation on a healthy cluster. */
const WITHIN_MS = 30_000;

/** Polling interval in milliseconds. It is short enough for accurate timing and adds negligible load. */
const LOOK_MS = 10;

/**
 * Polls until `condition` returns true. An exception counts as false.
 *
 * @param {string} what Completes the error message "timed out waiting until ...".
 * @param {() => Promise<boolean>} condition
 * @param {number} [withinMs]
 */
export async function until(what, condition, withinMs = WITHIN_MS) {
  const deadlineMs = performance.now() + withinMs;
  for (;;) {
    /** @type {unknown} */
    let cause;
    try {
      if (await condition()) return;
    } catch (error) {
      cause = error;
    }
    if (performance.now() > deadlineMs) throw new Error(`timed out waiting until ${what}`, { cause });
    await pause(LOOK_MS);
  }
}

/**
 * Returns the result of `promise`, or rejects if it does not settle within `withinMs`.
 *
 * @template T
 * @param {string} what Completes the error message "timed out waiting until ...".
 * @param {Promise<T>} promise
 * @param {number} [withinMs]
 * @returns {Promise<T>}
 */
export async function inTime(what, promise, withinMs = WITHIN_MS) {
  const timer = new AbortController();
  const tooLate = pause(withinMs, undefined, { signal: timer.signal }).then(() => {
    throw new Error(`timed out waiting until ${what}`);
  });
  tooLate.catch(() => undefined);
  try {
    return await Promise.race([promise, tooLate]);
  } finally {
    timer.abort();
  }
}
