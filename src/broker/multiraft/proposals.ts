/**
 * Appends entries to a Raft group and waits until the entries are durable or committed. Converts every write
 * outcome to a result or a client error.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { EntryKind, LogIndex, Term } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from './raft-group.js';
import { proposalRejected, type ErrorSubject } from '../base/errors.js';

/** The target of a proposal: the Raft group and its partition. */
export interface ProposalTarget {
  readonly group: RaftGroup;
  readonly subject: ErrorSubject;
  /**
   * Creates the error to return if this broker is no longer the leader. The error is NOT_LEADER with a leader hint,
   * or NO_LEADER.
   */
  readonly notLeaderError: () => BellwetherError;
}

export interface Proposal extends ProposalTarget {
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
}

export interface Appended {
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * Appends an entry to the leader's log.
 *
 * @throws BellwetherError NOT_LEADER, NO_LEADER, NOT_ENOUGH_REPLICAS or UNCOMMITTED_BYTES_EXCEEDED. In each case
 * nothing was appended.
 */
export function append(proposal: Proposal): Appended {
  const { group, kind, payload } = proposal;
  const result = group.propose(kind, payload);
  if (result.ok) return result;
  throw proposalRejected(result.reason, proposal.subject, proposal.notLeaderError);
}

/**
 * Waits until the entry is committed. Resolves with the time when the local fsync completed, or with undefined if
 * the entry is not yet durable on this broker.
 *
 * The wait continues after this broker loses leadership, because the next leader usually commits the entry.
 *
 * @throws BellwetherError COMMIT_TIMEOUT (outcome UNKNOWN) after `timeoutMs`.
 * @throws BellwetherError LEADERSHIP_LOST (outcome UNKNOWN) if this replica is removed, or is no longer the leader
 * when the timeout expires.
 * @throws BellwetherError NOT_LEADER or NO_LEADER (outcome NOT_APPLIED) if a different entry was committed at the
 * same index.
 */
export function committed(
  clock: Clock,
  proposal: ProposalTarget,
  { index, term }: Appended,
  timeoutMs: number,
): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const stop = proposal.group.onCommitted(index, term, (verdict, durableMs) => {
      cancel();
      if (verdict === 'committed') resolve(durableMs);
      else if (verdict === 'dropped') reject(leadershipLost(proposal.subject, {}));
      else reject(proposal.notLeaderError());
    });
    const cancel = clock.schedule(timeoutMs, () => {
      stop();
      reject(commitTimeout(proposal, timeoutMs));
    });
  });
}

/**
 * Waits until the entry is fsynced to this broker's disk. Errors have outcome UNKNOWN, because other replicas may
 * have the entry.
 *
 * @throws BellwetherError COMMIT_TIMEOUT after `timeoutMs`.
 * @throws BellwetherError LEADERSHIP_LOST if a later leader overwrote the entry in the local log.
 */
export function durable(
  clock: Clock,
  proposal: ProposalTarget,
  { index, term }: Appended,
  timeoutMs: number,
): Promise<void> {
  const { group, subject } = proposal;
  return new Promise((resolve, reject) => {
    const stop = group.onDurable(index, () => {
      cancel();
      if (!group.isDropped && group.raft.termAt(index) === term) resolve();
      else reject(leadershipLost(subject, {}));
    });
    const cancel = clock.schedule(timeoutMs, () => {
      stop();
      reject(commitTimeout(proposal, timeoutMs));
    });
  });
}

function commitTimeout({ group, subject }: ProposalTarget, timeoutMs: number): BellwetherError {
  const { topic, partition } = subject;
  const metadata = { topic, partition: String(partition), timeout_ms: String(Math.round(timeoutMs)) };
  if (group.raft.role !== 'leader') return leadershipLost(subject, metadata);
  return new BellwetherError(
    'COMMIT_TIMEOUT',
    `the write to ${topic}/${String(partition)} was not persisted by a quorum within ${String(Math.round(timeoutMs))} ms`,
    { metadata },
  );
}

/** Creates the LEADERSHIP_LOST error for a write that was appended but has an unknown outcome. */
export function leadershipLost(
  { topic, partition }: ErrorSubject,
  metadata: Readonly<Record<string, string>>,
): BellwetherError {
  return new BellwetherError(
    'LEADERSHIP_LOST',
    `the broker lost leadership of ${topic}/${String(partition)} before the write was committed`,
    { metadata: { topic, partition: String(partition), ...metadata } },
  );
}
