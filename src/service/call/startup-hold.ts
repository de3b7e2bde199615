/** Holds requests that a starting broker cannot decide until it has caught up with the cluster metadata. */

import { type BarrierGoal, barrierGoalOf } from '../../broker/metadata/metadata-barrier.js';
import { BellwetherError, type Reason } from '../../errors/bellwether-error.js';
import type { CallBroker } from './call-broker.js';

/**
 * Permanent errors that stale metadata can cause, and whose source may not check the barrier. The request was not
 * applied, so it is safe to run it again.
 */
const METADATA_DEPENDENT: ReadonlySet<Reason> = new Set<Reason>([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'TOPIC_ALREADY_EXISTS',
  'INVALID_REPLICATION_FACTOR',
  'USER_NOT_FOUND',
  'GROUP_NOT_FOUND',
  'BROKER_NOT_FOUND',
  'BROKER_ALREADY_EXISTS',
  'BROKER_CHANGE_REFUSED',
  'REASSIGNMENT_REFUSED',
  'NO_REASSIGNMENT',
  'TARGET_NOT_ELIGIBLE',
]);

type StartingBroker = Pick<CallBroker, 'clock' | 'metadataBarrier'>;

/**
 * Runs a request. If it fails because the broker has not caught up, waits for at most half of the remaining timeout and
 * runs it once more. If the broker is still behind, the error is retriable. Requests that succeed are never delayed, so
 * a broker without a quorum still serves what it knows.
 */
export async function holdDuringStartup<T>(
  broker: StartingBroker,
  timeoutMs: number,
  run: (timeoutMs: number) => T | Promise<T>,
): Promise<T> {
  const { clock, metadataBarrier } = broker;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  try {
    return await run(timeoutMs);
  } catch (error) {
    const goal = goalOf(broker, error);
    if (goal === undefined) throw error;
    await metadataBarrier.wait(goal, Math.max(0, deadlineMs - clock.monotonicMs()) / 2);
  }
  metadataBarrier.checkCaughtUp();
  return run(Math.max(1, deadlineMs - clock.monotonicMs()));
}

function goalOf({ metadataBarrier }: StartingBroker, error: unknown): BarrierGoal | undefined {
  const isDependent = error instanceof BellwetherError && METADATA_DEPENDENT.has(error.reason);
  return isDependent && !metadataBarrier.isCaughtUp ? 'metadata' : barrierGoalOf(error);
}
