/**
 * Appends entries to a Raft group and waits until they are durable or committed. All write outcomes are converted
 * to results or errors here.
 */

import { BellwetherError } from '../../errors/bellwether-error.js';
import type { EntryKind, LogIndex, Term } from '../../raft/types.js';
import type { Clock } from '../base/clock.js';
import type { RaftGroup } from './raft-group.js';
import { proposalRejected, type ErrorSubject } from '../base/errors.js';

/** The Raft group and partition in which a request waits for an entry. */
export interface ProposalTarget {
  readonly group: RaftGroup;
  readonly subject: ErrorSubject;
  /** Creates the error for a broker that is no longer the leader: NOT_LEADER with a leader hint, or NO_LEADER. */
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
 * Waits until the entry is committed. Resolves with the time at which it became durable on this broker, or with
 * undefined if it is not durable here yet.
 *
 * The wait continues after this broker loses leadership, because the next leader usually commits the entry. If a
 * different entry is committed at the same index, the write was definitely not applied.
 *
 * @throws BellwetherError COMMIT_TIMEOUT (outcome UNKNOWN) after `timeoutMs`; LEADERSHIP_LOST (UNKNOWN) if this
 * replica is removed, or is no longer the leader at the timeout; NOT_LEADER or NO_LEADER (NOT_APPLIED) if another
 * entry was committed at the index.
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
 * Waits until the entry is durable on this broker's disk.
 *
 * @throws BellwetherError COMMIT_TIMEOUT after `timeoutMs`; LEADERSHIP_LOST if a later leader's entry replaced it
 * in the local log. The outcome is UNKNOWN in both cases, because other replicas may have the entry.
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

/** Creates the error for an appended write whose outcome this broker can no longer determine. */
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
