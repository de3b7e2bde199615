/** Retry loop that sends a request until it succeeds, fails with a non-retriable error, or times out. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { fromServiceError } from '../../wire/status.js';
import type { Asked } from './attempt.js';
import { closedError } from '../base/lifetime.js';
import type { Lifetime } from '../base/lifetime.js';
import { attemptTimeoutMs, HOPS_WITHOUT_PAUSE_MAX, isElsewhereAtOnce } from './retry-policy.js';
import { LAST_ATTEMPT_MIN_MS, maySendAgain, pauseMs } from './retry-policy.js';
import type { Effect } from './retry-policy.js';

/**
 * Time without a response after which a call is reported to the retry listener, in milliseconds. The attempt
 * continues.
 */
const SILENCE_MS_MAX = 1000;

/**
 * If the last attempt of a read times out in less than this many milliseconds, the previous error is reported
 * instead, because it is more informative.
 */
const HASTY_ATTEMPT_MS_MAX = 100;

/** Timer delay in milliseconds that indicates a blocked event loop, which may not have processed a response yet. */
const BUSY_MS_MIN = 20;

/** Selects the broker for each attempt of one call, based on that call's earlier failures. */
export interface Route {
  /** Number of candidate brokers. If there is only one, an attempt gets all of the remaining time. */
  readonly brokerCount: number;
  /**
   * Returns the address for the next attempt within `timeoutMs`. May send a leader lookup.
   *
   * @throws BellwetherError with outcome NOT_APPLIED, because the request itself has not been sent.
   */
  next(timeoutMs: number): Promise<string>;
  /** Leader that `next` last selected. Undefined if the broker was not selected as a partition leader. */
  readonly asked?: Asked | undefined;
  /** Records a failed attempt. `address` is undefined if no broker could be selected. */
  failed(address: string | undefined, error: BellwetherError): void;
  /** Returns whether another broker must confirm the error from `address` before it is reported to the caller. */
  doubts(address: string, error: BellwetherError): boolean;
}

/** A call to execute with retries. */
export interface Plan<Response> {
  readonly effect: Effect;
  /** Timeout for the whole call in milliseconds. */
  readonly timeoutMs: number;
  /** Time that a healthy broker can take to respond, in milliseconds, for example during a long poll. */
  readonly expectedMs: number;
  readonly route: Route;
  /** Sends the request once. */
  attempt(address: string, timeoutMs: number): Promise<Response>;
  /**
   * Listener that is called before each retry, and once if the call is still pending after one second. It receives
   * the error and the elapsed time in excess of `expectedMs`.
   */
  readonly retried?: (error: BellwetherError, elapsedMs: number) => void;
}

/** Executes `plan` with retries. Rejects only with a `BellwetherError`, which `finalError` selects. */
export async function withRetries<Response>(lifetime: Lifetime, plan: Plan<Response>): Promise<Response> {
  const begunMs = performance.now();
  const progress: Progress = { address: undefined, error: undefined };
  const forget = whenSilent(lifetime, plan.expectedMs + SILENCE_MS_MAX, () => {
    plan.retried?.(silence(progress), performance.now() - begunMs - plan.expectedMs);
  });
  try {
    return await attempts(lifetime, plan, begunMs, progress);
  } finally {
    forget();
  }
}

/**
 * Calls `notify` after `silentMs`, or later if the event loop was too busy to process a response. Returns a
 * function that cancels the timer.
 */
function whenSilent(lifetime: Lifetime, silentMs: number, tell: () => void): () => void {
  const dueMs = performance.now() + silentMs;
  let forget = lifetime.after(silentMs, () => {
    const lateMs = performance.now() - dueMs;
    if (lateMs < BUSY_MS_MIN) tell();
    else forget = whenSilent(lifetime, lateMs, tell);
  });
  return () => forget();
}

/** Mutable state of a call across its attempts. */
interface Progress {
  /** Address of the current attempt. */
  address: string | undefined;
  /** Error of the last failed attempt. */
  error: BellwetherError | undefined;
}

/** Returns the error to report for a slow call: its last failure if there is one, or otherwise a timeout. */
function silence({ address, error }: Progress): BellwetherError {
  const message = address === undefined ? 'no response yet' : `no response yet from the broker at ${address}`;
  return error ?? new BellwetherError('REQUEST_TIMEOUT', message);
}

async function attempts<Response>(
  lifetime: Lifetime,
  plan: Plan<Response>,
  begunMs: number,
  progress: Progress,
): Promise<Response> {
  const deadlineMs = begunMs + plan.timeoutMs;
  let doubt: BellwetherError | undefined;
  let hops = 0;
  let pauses = 0;
  for (;;) {
    lifetime.check();
    const earlier = progress.error;
    const beganMs = performance.now();
    const result = await attemptOnce(plan, deadlineMs, progress);
    if ('response' in result) return result.response;
    const { address, error } = result;
    progress.error = error;
    plan.route.failed(address, error);
    if (address !== undefined && error.outcome === 'UNKNOWN') doubt ??= error;
    if (lifetime.closed && error.reason === 'CONNECTION_FAILED')
      throw verdict(plan.effect, doubt, closedError());
    const isDoubted = address !== undefined && plan.route.doubts(address, error);
    if (lifetime.closed || !(isDoubted || maySendAgain(error, plan.effect)))
      throw verdict(plan.effect, doubt, error);

    const atOnce = isDoubted || (isElsewhereAtOnce(error) && hops < HOPS_WITHOUT_PAUSE_MAX);
    const waitMs = atOnce ? 0 : pauseMs(pauses, Math.random());
    if (performance.now() + waitMs + LAST_ATTEMPT_MIN_MS > deadlineMs) {
      const isHasty =
        error.reason === 'REQUEST_TIMEOUT' && performance.now() - beganMs < HASTY_ATTEMPT_MS_MAX;
      throw verdict(plan.effect, doubt, isHasty && plan.effect === 'read' ? (earlier ?? error) : error);
    }
    plan.retried?.(error, Math.max(0, performance.now() - begunMs - plan.expectedMs));
    hops = atOnce ? hops + 1 : 0;
    if (atOnce) continue;
    pauses += 1;
    await lifetime.sleep(waitMs);
    if (lifetime.closed) throw verdict(plan.effect, doubt, closedError());
  }
}

type Result<Response> =
  | { readonly response: Response }
  | { readonly address: string | undefined; readonly error: BellwetherError };

async function attemptOnce<Response>(
  plan: Plan<Response>,
  deadlineMs: number,
  progress: Progress,
): Promise<Result<Response>> {
  const { effect, expectedMs, route } = plan;
  let address: string | undefined;
  try {
    address = await route.next(deadlineMs - performance.now());
    progress.address = address;
    const remainingMs = Math.max(1, deadlineMs - performance.now());
    const { brokerCount } = route;
    const timeoutMs = attemptTimeoutMs({ effect, remainingMs, expectedMs, brokerCount });
    return { response: await plan.attempt(address, timeoutMs) };
  } catch (error) {
    return { address, error: fromServiceError(error) };
  }
}

/**
 * Selects the error to report to the caller. This is the last error, unless that error has outcome NOT_APPLIED and
 * an earlier attempt of the same write had outcome UNKNOWN.
 */
function verdict(effect: Effect, doubt: BellwetherError | undefined, last: BellwetherError): BellwetherError {
  if (effect === 'read' || doubt === undefined || doubt === last || last.outcome !== 'NOT_APPLIED')
    return last;
  return new BellwetherError(doubt.reason, `${doubt.message}; then ${last.reason}: ${last.message}`, {
    metadata: doubt.metadata,
    leaderHint: last.leaderHint ?? doubt.leaderHint,
    cause: last,
  });
}
