/** The reason why a broker takes its replica of one Raft group offline while its other replicas keep running. */

import type { SafetyViolationError } from '../../raft/safety-checks.js';
import type { BrokerId } from '../../raft/types.js';
import type { UnsupportedFormat } from '../../raft/unsupported-format.js';
import type { OfflineReason } from './readiness.js';

export interface OfflineCause {
  readonly reason: OfflineReason;
  readonly found: string;
  /** The end of the log message, which says how to bring the replica back online. */
  readonly next: string;
}

/**
 * Describes a replica whose leader sent data in a format from a newer release. The replica neither votes nor
 * acknowledges entries until the broker is upgraded to a release that supports the format. The unsupported data is
 * never written to disk.
 */
export function unsupportedFormatCause(
  { what, found, known }: UnsupportedFormat,
  version: string,
): OfflineCause {
  const text = `${what} has ${found}, but release ${version} supports ${known}`;
  return { reason: 'OLD_RELEASE', found: text, next: 'until the broker is upgraded' };
}

/**
 * Describes a replica that has diverged because other replicas lost votes or entries that they had acknowledged.
 * The replica's data stays on disk.
 */
export function divergedCause({ message }: SafetyViolationError, self: BrokerId): OfflineCause {
  const next = `until the broker is restarted; run "bellwether broker replace ${self}" to resynchronize it from the leader`;
  return { reason: 'DIVERGED', found: message, next };
}
