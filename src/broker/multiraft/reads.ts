/** Linearizable reads: waits until a quorum has confirmed that this broker is still the leader of a Raft group. */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from './raft-group.js';
import { readTimedOut, readRejected, type ErrorSubject } from '../base/errors.js';

export interface Read {
  readonly group: RaftGroup;
  readonly subject: ErrorSubject;
  /** Creates the error for a broker that is no longer the leader: NOT_LEADER with a leader hint, or NO_LEADER. */
  readonly notLeaderError: () => BellwetherError;
}

/**
 * Resolves when the group's state machine is safe to read, that is, when it includes every write that any leader
 * acknowledged before this call.
 *
 * @throws BellwetherError NOT_LEADER or NO_LEADER if this broker is not the leader or steps down before a quorum
 * confirms it; NOT_ENOUGH_REPLICAS; TOO_MANY_READS; REQUEST_TIMEOUT after `timeoutMs`.
 */
export function confirmed(clock: Clock, read: Read, timeoutMs: number): Promise<void> {
  const { group, subject, notLeaderError } = read;
  return new Promise((resolve, reject) => {
    const ticket = group.requestRead((verdict) => {
      cancel();
      if (verdict === 'confirmed') resolve();
      else reject(notLeaderError());
    });
    if (!ticket.ok) {
      reject(readRejected(ticket.reason, subject, notLeaderError));
      return;
    }
    const cancel = clock.schedule(timeoutMs, () => {
      ticket.stop();
      reject(group.raft.role === 'leader' ? readTimedOut(subject, timeoutMs) : notLeaderError());
    });
  });
}
