/**
 * Linearizable reads (ReadIndex). A read waits until a quorum has confirmed that this broker is still the leader of
 * the Raft group.
 */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from './raft-group.js';
import { readTimedOut, readRejected, type ErrorSubject } from '../base/errors.js';

export interface Read {
  readonly group: RaftGroup;
  readonly subject: ErrorSubject;
  /**
   * Creates the error to return if this broker is no longer the leader. The error is NOT_LEADER with a leader hint,
   * or NO_LEADER.
   */
  readonly notLeaderError: () => BellwetherError;
}

/**
 * Resolves when the state machine is safe for a linearizable read. The state machine then includes every write that
 * any leader acknowledged before this call.
 *
 * @throws BellwetherError NOT_LEADER or NO_LEADER if this broker is not the leader, or steps down before a quorum
 * responds.
 * @throws BellwetherError REQUEST_TIMEOUT after `timeoutMs`.
 * @throws BellwetherError NOT_ENOUGH_REPLICAS or TOO_MANY_READS if the Raft core rejects the read.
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
