/** The retry loop: sends a request until it succeeds, must not be sent again, or its time is up. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { fromServiceError } from '../../wire/status.js';
import type { Asked } from './attempt.js';
import { closedError } from '../base/lifetime.js';
import type { Lifetime } from '../base/lifetime.js';
import { attemptTimeoutMs, HOPS_WITHOUT_PAUSE_MAX, isElsewhereAtOnce } from './retry-policy.js';
import { LAST_ATTEMPT_MIN_MS, maySendAgain, pauseMs } from './retry-policy.js';
import type { Effect } from './retry-policy.js';

/** After this long without an answer, in milliseconds, a call says so, though its attempt goes on. */
const SILENCE_MS_MAX = 1000;

/** A last attempt that had no more time than this, in milliseconds, says less than the one before it. */
const HASTY_ATTEMPT_MS_MAX = 100;

/** A timer that is this late in milliseconds shows an event loop that has not read what has come. */
const BUSY_MS_MIN = 20;

/** Where a request goes. One for each call; it learns from the failures of that call. */
export interface Route {
  /** Brokers that could be asked; with one there is no point in hurrying an attempt. */
  readonly brokerCount: number;
  /**
   * The address for the next attempt, found within `timeoutMs`. May ask the cluster.
   *
   * @throws BellwetherError NOT_APPLIED, as the request itself has not been sent.
   */
  next(timeoutMs: number): Promise<string>;
  /** The leader to which the address found last belongs; undefined where it is not asked as a leader. */
  readonly asked?: Asked | undefined;
  /** Takes the failure at `address` into account; undefined when the address was not even found. */
  failed(address: string | undefined, error: BellwetherError): void;
  /** True when another broker is to be asked before the refusal of the one at `address` is believed. */
  doubts(address: string, error: BellwetherError): boolean;
}

/** A call to be made. */
export interface Plan<Response> {
  readonly effect: Effect;
  /** Bound of the whole call in milliseconds. */
  readonly timeoutMs: number;
  /** What a healthy broker may take by right, in milliseconds, such as a long poll. */
  readonly expectedMs: number;
  readonly route: Route;
  /** Sends the request once. */
  attempt(address: string, timeoutMs: number): Promise<Response>;
  /**
   * Told before each further attempt why, and how long the call has gone on, beyond what it may take by right; and once
   * when that is a second.
   */
  readonly retried?: (error: BellwetherError, elapsedMs: number) => void;
}

/** Carries `plan` out. Rejects with BellwetherError only; see `verdict` for which one. */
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

/** Calls `tell` after `silentMs`, unless this process has been too busy to hear an answer. Returns what takes it back. */
function whenSilent(lifetime: Lifetime, silentMs: number, tell: () => void): () => void {
  const dueMs = performance.now() + silentMs;
  let forget = lifetime.after(silentMs, () => {
    const lateMs = performance.now() - dueMs;
    if (lateMs < BUSY_MS_MIN) tell();
    else forget = whenSilent(lifetime, lateMs, tell);
  });
  return () => forget();
}

/** How far a call is. */
interface Progress {
  /** The broker that is asked now. */
  address: string | undefined;
  /** Of the last attempt that has failed. */
  error: BellwetherError | undefined;
}

/** Of a call that nobody has answered for a while: the last failure tells more than that. */
function silence({ address, error }: Progress): BellwetherError {
  const message = address === undefined ? 'no answer yet' : `no answer yet from the broker at ${address}`;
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
 * The error to report: the last one, unless it says NOT_APPLIED of a write of which an earlier attempt
 * may have been applied.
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
