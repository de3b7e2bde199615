/** Hooks for polling the console API while the page is visible, and for running one-off actions. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from '../api/call.js';

/** Default delay between a response and the next request. */
const REFRESH_MS = 5_000;

/**
 * Minimum polling delay, as a multiple of the last request's duration, so that expensive requests are sent less
 * often.
 */
const BACKOFF_FACTOR = 10;
const BACKOFF_MS_MAX = 60_000;

/** Delay before retrying a failed request. It is short because the broker may recover quickly. */
const RETRY_MS = 1_000;

export interface PollResult<T> {
  /** Most recent successful result. It is retained when a later request fails. */
  readonly data: T | undefined;
  /** Error from the last request, if that request failed. */
  readonly error: ApiError | undefined;
  /** Sends a request immediately, for example after a modification. */
  readonly refresh: () => void;
}

/**
 * Calls `load` immediately and then every `intervalMs` while the page is visible. Polling restarts when `key`
 * changes. If `initialData` is given, it is used in place of the first request.
 */
export function usePolled<T>(
  load: () => Promise<T>,
  key: string,
  intervalMs = REFRESH_MS,
  initialData?: T,
): PollResult<T> {
  const [polled, setPolled] = useState<Omit<PollResult<T>, 'refresh'> & { readonly key: string }>({
    data: initialData,
    error: undefined,
    key,
  });
  const latest = useRef(load);
  latest.current = load;
  const refresh = useRef<() => void>(() => undefined);
  // Start the request before the first paint, so that a fast response is included in that paint.
  useLayoutEffect(() => {
    const polling = poll(
      () => latest.current(),
      intervalMs,
      polled.data !== undefined && polled.key === key,
      (part) => {
        setPolled((before) => ({ data: before.key === key ? before.data : undefined, ...part, key }));
      },
    );
    refresh.current = polling.now;
    return polling.stop;
  }, [key, intervalMs]);
  const { data, error } = polled.key === key ? polled : { data: undefined, error: undefined };
  return {
    data,
    error,
    refresh: () => {
      refresh.current();
    },
  };
}

type PollOutcome<T> = { readonly data: T; readonly error: undefined } | { readonly error: ApiError };

function poll<T>(
  load: () => Promise<T>,
  intervalMs: number,
  hasInitialData: boolean,
  onOutcome: (polled: PollOutcome<T>) => void,
) {
  let timer: ReturnType<typeof setTimeout> | undefined;
  let round = 0;
  const now = async (): Promise<void> => {
    clearTimeout(timer);
    const ownRound = ++round;
    const startMs = performance.now();
    const polled = await load().then(
      (data): PollOutcome<T> => ({ data, error: undefined }),
      (error: unknown): PollOutcome<T> => ({ error: asApiError(error) }),
    );
    if (ownRound !== round) return;
    onOutcome(polled);
    const backoffMs = Math.min(BACKOFF_MS_MAX, (performance.now() - startMs) * BACKOFF_FACTOR);
    const pauseMs =
      polled.error === undefined ? Math.max(intervalMs, backoffMs) : Math.min(RETRY_MS, intervalMs);
    if (!document.hidden) timer = setTimeout(() => void now(), pauseMs);
  };
  const onVisibilityChange = (): void => {
    if (document.hidden) clearTimeout(timer);
    else void now();
  };
  document.addEventListener('visibilitychange', onVisibilityChange);
  if (hasInitialData) timer = setTimeout(() => void now(), intervalMs);
  else void now();
  const stop = (): void => {
    round++;
    clearTimeout(timer);
    document.removeEventListener('visibilitychange', onVisibilityChange);
  };
  return { now: () => void now(), stop };
}

export interface Action<A extends readonly unknown[], T> {
  readonly run: (...args: A) => Promise<void>;
  readonly busy: boolean;
  readonly error: ApiError | undefined;
  readonly result: T | undefined;
  /** Clears the result and the error. */
  readonly reset: () => void;
}

/** Wraps an asynchronous user action and tracks whether it is in progress, its result and its error. */
export function useAction<A extends readonly unknown[], T>(work: (...args: A) => Promise<T>): Action<A, T> {
  const idle = { busy: false, error: undefined, result: undefined };
  const [state, setState] = useState<Pick<Action<A, T>, 'busy' | 'error' | 'result'>>(idle);
  const run = async (...args: A): Promise<void> => {
    setState({ ...idle, busy: true });
    try {
      setState({ ...idle, result: await work(...args) });
    } catch (error) {
      setState({ ...idle, error: asApiError(error) });
    }
  };
  return {
    run,
    ...state,
    reset: () => {
      setState(idle);
    },
  };
}

function asApiError(error: unknown): ApiError {
  if (error instanceof ApiError) return error;
  return new ApiError('INTERNAL', error instanceof Error ? error.message : String(error), 'UNKNOWN');
}
