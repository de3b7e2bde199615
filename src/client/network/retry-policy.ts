/** Retry policy: which errors are retried, the backoff, and the timeout of each attempt. All functions are pure. */
import type { BellwetherError, Reason } from '../../errors/bellwether-error.js';

/**
 * Idempotency class of a request.
 * - `read`: the request has no side effects.
 * - `idempotent_write`: a duplicate request has no additional effect.
 * - `write`: a duplicate request can be applied twice. The request is retried only after a NOT_APPLIED outcome.
 */
export type Effect = 'read' | 'idempotent_write' | 'write';

/** Initial retry backoff in milliseconds. It doubles with each retry. */
export const BACKOFF_MIN_MS = 20;

/** Maximum retry backoff in milliseconds. */
export const BACKOFF_MAX_MS = 500;

/**
 * Maximum number of consecutive retries without backoff, so that a chain of leader hints cannot cause a busy loop.
 */
export const IMMEDIATE_RETRIES_MAX = 3;

/**
 * Maximum fraction of the remaining call time that one attempt can use. This leaves time to try other brokers if
 * one broker is unresponsive.
 */
const ATTEMPT_TIME_FRACTION = 1 / 3;

/** Minimum attempt timeout in milliseconds, so that a slow broker is not mistaken for a failed one. */
const ATTEMPT_TIMEOUT_MIN_MS = 500;

/**
 * Minimum remaining time required to start another attempt, in milliseconds. A shorter attempt would only time out.
 */
export const LAST_ATTEMPT_MIN_MS = 10;

/** Retriable errors that the client does not retry automatically. The caller decides whether to retry. */
const CALLER_DECIDES: ReadonlySet<Reason> = new Set<Reason>([
  'FENCED_TERM', // A retry with the same expected term would always fail.
  'TRANSFER_ABORTED', // Each attempt can block writes for maxBlockMs, so retries would exceed the caller's limit.
]);

/** Errors that are retried on another broker without backoff. */
const RETRY_IMMEDIATELY: ReadonlySet<Reason> = new Set<Reason>([
  'NOT_LEADER',
  'LEADERSHIP_LOST',
  'SHUTTING_DOWN',
  'STORAGE_FAILED',
  'CONNECTION_FAILED',
  'CONNECTION_LOST',
  'REQUEST_TIMEOUT',
]);

/** Errors that indicate a problem with the broker or the connection rather than with the request. */
const BROKER_UNUSABLE: ReadonlySet<Reason> = new Set<Reason>([
  'SHUTTING_DOWN',
  'STORAGE_FAILED',
  'CONNECTION_FAILED',
  'CONNECTION_LOST',
  'REQUEST_TIMEOUT',
]);

/**
 * Errors that indicate that the leader may be partitioned from its followers. The followers may have elected a new
 * leader.
 */
const QUORUM_UNREACHABLE: ReadonlySet<Reason> = new Set<Reason>(['NOT_ENOUGH_REPLICAS', 'COMMIT_TIMEOUT']);

/**
 * Returns whether the request can be retried after `error`. INTERNAL errors are never retried, so that bugs stay
 * visible.
 */
export function canRetry(error: BellwetherError, effect: Effect): boolean {
  if (CALLER_DECIDES.has(error.reason) || error.reason === 'INTERNAL') return false;
  if (error.retryable) return true;
  return effect !== 'write' && error.row.retry === 'unknown_outcome';
}

/** Returns whether the next attempt should go to another broker without backoff. */
export function shouldRetryImmediately(error: BellwetherError): boolean {
  return RETRY_IMMEDIATELY.has(error.reason);
}

/** Returns whether the client should check for a newer leader before it retries on the same broker. */
export function isLeaderSuspect(error: BellwetherError): boolean {
  return QUORUM_UNREACHABLE.has(error.reason);
}

/** Returns whether the client should avoid the broker temporarily. */
export function isBrokerUnusable(error: BellwetherError): boolean {
  return BROKER_UNUSABLE.has(error.reason);
}

/**
 * Returns the exponential backoff in milliseconds. Half of the backoff is random jitter, so that the clients of a
 * failed leader do not all retry at the same time.
 *
 * @param backoffs Number of previous backoffs.
 * @param random A random number in [0, 1).
 */
export function backoffMs(backoffs: number, random: number): number {
  const full = Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** Math.min(backoffs, 16));
  return full * (0.5 + random / 2);
}

/**
 * Returns the timeout for the next attempt in milliseconds. A non-idempotent write gets all of the remaining time,
 * because it cannot be retried after a timeout.
 */
export function attemptTimeoutMs(options: {
  readonly effect: Effect;
  readonly remainingMs: number;
  /** Maximum expected response time of a healthy broker, such as the wait time of a long poll. */
  readonly expectedMs: number;
  readonly brokerCount: number;
}): number {
  const { effect, remainingMs, expectedMs, brokerCount } = options;
  if (effect === 'write' || brokerCount === 1) return remainingMs;
  const timeoutMs = Math.max(ATTEMPT_TIMEOUT_MIN_MS + expectedMs, remainingMs * ATTEMPT_TIME_FRACTION);
  return Math.min(remainingMs, timeoutMs);
}
