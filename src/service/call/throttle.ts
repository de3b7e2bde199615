/** Throttles callers that exceed their quotas. */

import type { Fetched } from '../../broker/partition/partition-host.js';
import type { Direction } from '../admission/quotas.js';
import type { Call } from './operation.js';
import type { CallBroker } from './call-broker.js';

/**
 * Delays a request that exceeds the caller's quota, and returns the remaining timeout. The delay is at most half of
 * the timeout, so that the request is slowed down but does not fail.
 *
 * If there is no delay, returns a number instead of a promise. An unthrottled write is then appended in the same
 * event loop iteration, which preserves write ordering.
 */
export function applyThrottle(
  broker: CallBroker,
  direction: Direction,
  { access, timeoutMs, signal }: Pick<Call, 'access' | 'timeoutMs' | 'signal'>,
): number | Promise<number> {
  const waitMs = Math.min(access.throttle.delayMs(direction), timeoutMs / 2);
  if (waitMs === 0 || signal?.aborted === true) return timeoutMs;
  return sleep(broker, waitMs, signal).then(() => timeoutMs - waitMs);
}

function sleep({ clock }: CallBroker, waitMs: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      cancel();
      signal?.removeEventListener('abort', finish);
      resolve();
    };
    const cancel = clock.schedule(waitMs, finish);
    signal?.addEventListener('abort', finish);
  });
}

export function bytesOf({ batches }: Fetched): number {
  return batches.reduce((sum, { length }) => sum + length, 0);
}
