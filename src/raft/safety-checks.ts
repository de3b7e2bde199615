/**
 * Detects Raft safety violations. These violations can occur only if replicas have silently lost durable votes or
 * entries.
 *
 * The replica that detects a violation is not at fault, and it may hold the only remaining copy of committed
 * entries. That replica therefore leaves the Raft group and preserves its log. It does not follow the leader or
 * exit the process.
 */

import type { RaftLog } from './log.js';
import type { Append, InstallSnapshot } from './messages.js';
import type { RaftState } from './state.js';
import type { LogIndex, Term } from './types.js';

export class SafetyViolationError extends Error {
  /** @param text Description of the violation, including the invariant number. */
  constructor(text: string) {
    super(text);
    this.name = 'ForgottenError';
  }
}

/**
 * Checks election safety: a term has at most one leader.
 *
 * @throws SafetyViolationError if a broker other than the sender leads the message's term.
 */
export function checkOneLeader({ term, leader }: RaftState, message: Append | InstallSnapshot): void {
  if (message.term !== term || leader === undefined || leader === message.from) return;
  throw new SafetyViolationError(`both ${leader} and ${message.from} were elected in term ${term} (I3)`);
}

/**
 * Checks leader completeness: the leader must have every committed entry.
 *
 * @throws SafetyViolationError if the leader's log differs from the local log at or below the commit index.
 */
export function checkLeaderCompleteness(log: RaftLog, append: Append): void {
  const { prevLogIndex, prevLogTerm, entries } = append;
  if (prevLogIndex > log.commitIndex) return;
  if (!canHaveTerm(log, prevLogIndex, prevLogTerm)) throw incomplete(log, append, prevLogIndex);
  for (const { index, term } of entries) {
    if (index > log.commitIndex) return;
    if (!canHaveTerm(log, index, term)) throw incomplete(log, append, index);
  }
}

/**
 * Returns whether `term` is consistent with the committed entry at `index`. If that entry has been compacted,
 * `term` must not exceed the snapshot's term.
 */
function canHaveTerm(log: RaftLog, index: LogIndex, term: Term): boolean {
  const known = log.termAt(index);
  return known === undefined ? term <= (log.termAt(log.baseIndex) ?? 0) : term === known;
}

function incomplete(log: RaftLog, { from }: Append, index: LogIndex): SafetyViolationError {
  return new SafetyViolationError(
    `leader ${from} is missing committed entries from index ${index}; the local commit index is ${log.commitIndex} (I7)`,
  );
}
