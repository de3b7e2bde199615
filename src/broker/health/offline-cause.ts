/** The reason why a broker takes a single replica offline. The broker's other replicas keep running. */

import type { SafetyViolationError } from '../../raft/safety-checks.js';
import type { BrokerId } from '../../raft/types.js';
import type { UnsupportedFormat } from '../../raft/unsupported-format.js';
import type { OfflineReason } from './readiness.js';

export interface OfflineCause {
  readonly reason: OfflineReason;
  readonly found: string;
  /** Instructions for bringing the replica back online. They are appended to the log message. */
  readonly next: string;
}

/**
 * Returns the offline cause for a replica that received data in a newer format from its leader. The replica neither
 * votes nor acknowledges entries until the broker is upgraded to a release that supports the format. The
 * unsupported data is never written to disk.
 */
export function unsupportedFormatCause(
  { what, found, known }: UnsupportedFormat,
  version: string,
): OfflineCause {
  const text = `${what} has ${found}, but release ${version} supports ${known}`;
  return { reason: 'OLD_RELEASE', found: text, next: 'until the broker is upgraded' };
}

/**
 * Returns the offline cause for a replica whose log has diverged. Divergence happens when other replicas lose votes
 * or acknowledged entries. The replica's data stays on disk.
 */
export function divergedCause({ message }: SafetyViolationError, self: BrokerId): OfflineCause {
  const next = `until the broker is restarted; run "bellwether broker replace ${self}" to resynchronize it from the leader`;
  return { reason: 'DIVERGED', found: message, next };
}
