/**
 * Tracks the deadline of one request, so that all SDK calls for the request finish before the test harness times
 * out.
 */
import type { CallOptions } from '../client/types/types.js';

/** Total timeout for all SDK calls of one request. It is below Maelstrom's client timeout of 5000 ms. */
export const CALL_TIMEOUT_MS = 4000;

/** The deadline shared by all SDK calls of one request. */
export class RequestDeadline {
  readonly #deadlineMs = performance.now() + CALL_TIMEOUT_MS;

  /**
   * Remaining time in milliseconds. The minimum is 1, so that a call made after the deadline fails with the SDK's
   * timeout error.
   */
  get remainingMs(): number {
    return Math.max(1, Math.ceil(this.#deadlineMs - performance.now()));
  }

  /** Returns options for the next SDK call, with the remaining time as the timeout. */
  call(): CallOptions {
    return { timeoutMs: this.remainingMs };
  }
}
