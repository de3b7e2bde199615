/**
 * Single-server Raft membership changes (Ongaro's thesis, sections 4.1 to 4.3).
 *
 * Consecutive memberships differ by at most one voter, so their majorities always overlap (I12). Only consecutive
 * memberships are guaranteed to overlap, so two rules apply:
 * - A change can be proposed only after the previous change is committed (I11).
 * - A new leader must first commit an entry in its own term. Otherwise, two leaders could build on different
 *   uncommitted memberships (Ongaro, "bug in single-server membership changes", raft-dev 2015). An initial leader
 *   is exempt in term 1, because there is no earlier term.
 *
 * A leader transfers leadership instead of removing itself. If an earlier leader proposed removing the current
 * leader, the current leader steps down when that change is committed (thesis section 4.2.2).
 */

import { invariant } from '../base/invariant.js';
import { propose, type ProposeRejection } from './leader.js';
import { encodeMembership, type Membership } from './membership.js';
import type { Progress } from './progress.js';
import { quorumSize } from './quorum.js';
import { canReachQuorumOf, type RaftState } from './state.js';
import { ENTRY_KIND, type LogIndex, type Term } from './types.js';

/** Reason for rejecting a membership change. No entry was appended. */
export type ChangeRejection = ProposeRejection | 'changePending';

export type ChangeResult =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | { readonly ok: false; readonly reason: ChangeRejection };

/**
 * Appends a membership entry. `next` must add, remove or promote at most one voter, and must keep the leader as a
 * voter. The new membership takes effect when a quorum of the previous membership commits the entry.
 */
export function proposeMembership(state: RaftState, next: Membership): ChangeResult {
  const { leadership, log } = state;
  if (leadership === undefined) return { ok: false, reason: 'notLeader' };
  checkSingleServerChange(state, next);
  const pending = log.newestMembership.index > log.commitIndex;
  // An initial leader appends no no-op, so its first entry, if it has one, is the first of its term.
  const firstOfTerm = Math.max(leadership.termStart, Math.min(1, log.lastIndex));
  const settled = !pending && log.commitIndex >= firstOfTerm;
  if (!settled) return { ok: false, reason: 'changePending' };
  if (leadership.transfer !== undefined) return { ok: false, reason: 'transferring' };
  if (!canReachQuorumOf(state, next.voters)) return { ok: false, reason: 'notEnoughReplicas' };
  return propose(state, ENTRY_KIND.MEMBERSHIP, encodeMembership(next));
}

/**
 * Returns true if this replica is the leader and a majority of the voters know that the active membership is
 * committed. Before that point, a restarted replica could wait for votes from removed voters. The leader counts
 * itself only after it has persisted the commit index.
 */
export function membershipIsKnown(state: RaftState): boolean {
  const { config, leadership, log } = state;
  if (leadership === undefined) return false;
  const { voters } = log.membership;
  const known = voters.filter((id) =>
    id === config.id
      ? isMembershipCommitDurable(state)
      : (leadership.progress.get(id)?.commitConfirmed ?? 0) >= log.membershipIndex,
  );
  return known.length >= quorumSize(voters.length);
}

function isMembershipCommitDurable({
  log,
  commitWritten,
  membershipSequence,
  persistedSequence,
}: RaftState): boolean {
  return log.membershipIndex <= commitWritten && membershipSequence <= persistedSequence;
}

function checkSingleServerChange({ config, log }: RaftState, next: Membership): void {
  const { voters } = log.membership;
  const added = next.voters.filter((id) => !voters.includes(id));
  const removed = voters.filter((id) => !next.voters.includes(id));
  invariant(
    added.length + removed.length <= 1,
    'a membership change must add or remove at most one voter (I12)',
    {
      from: voters.join(),
      to: next.voters.join(),
    },
  );
  invariant(next.voters.includes(config.id), 'a leader must not remove itself from the voters', {
    id: config.id,
  });
}

/**
 * Returns whether a learner has caught up enough to be promoted without delaying commits. The learner must also
 * have replicated the active membership entry. Every voter then satisfies `canVote` (state.ts), so an election
 * never waits for a voter that cannot vote.
 */
export function isCaughtUp({ log, config }: RaftState, progress: Readonly<Progress>): boolean {
  if (progress.state !== 'replicate' || progress.match < log.membershipIndex) return false;
  return log.lastIndex - progress.match <= config.tuning.caughtUpEntriesMax;
}
