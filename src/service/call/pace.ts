/** Slows callers down to their quotas. */

import type { Fetched } from '../../broker/partition/partition-host.js';
import type { Direction } from '../admission/quotas.js';
import type { Call } from './operation.js';
import type { CallBroker } from './call-broker.js';

/**
 * Waits until the caller may go on, for half of its time at most: it is slowed down, not refused. Returns what is left, and no
 * promise where there is nothing to wait for: what is written in one turn has its place in the log then.
 */
export function paced(
  broker: CallBroker,
  direction: Direction,
  { access, timeoutMs, signal }: Pick<Call, 'access' | 'timeoutMs' | 'signal'>,
): number | Promise<number> {
  const waitMs = Math.min(access.pace.delayMs(direction), timeoutMs / 2);
  if (waitMs === 0 || signal?.aborted === true) return timeoutMs;
  return waited(broker, waitMs, signal).then(() => timeoutMs - waitMs);
}

function waited({ clock }: CallBroker, waitMs: number, signal: AbortSignal | undefined): Promise<void> {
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
