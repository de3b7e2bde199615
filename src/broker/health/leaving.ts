/** Why a broker takes no further part in one Raft group, while it goes on in the others. */

import type { ForgottenError } from '../../raft/forgotten.js';
import type { BrokerId } from '../../raft/types.js';
import type { UnknownForm } from '../../raft/unknown-form.js';
import type { LeavingReason } from './readiness.js';

export interface Leaving {
  readonly reason: LeavingReason;
  readonly found: string;
  /** What brings the broker back. */
  readonly next: string;
}

/**
 * The log has a form of a later release: the broker neither votes nor acknowledges, until a release that knows the form is
 * started on its data. Nothing of the form reaches its disk.
 */
export function outgrown({ what, found, known }: UnknownForm, version: string): Leaving {
  const text = `${what} has ${found}, and release ${version} knows ${known}`;
  return { reason: 'OLD_RELEASE', found: text, next: 'until it runs a later release' };
}

/** Others have forgotten what they promised. What this broker has of the group stays on its disk. */
export function diverged({ message }: ForgottenError, self: BrokerId): Leaving {
  const next = `until it is restarted; "bellwether broker replace ${self}" gives it what the leader has`;
  return { reason: 'DIVERGED', found: message, next };
}
