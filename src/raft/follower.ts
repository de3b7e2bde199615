/** Follower handling of AppendEntries requests (Raft section 5.3). */

import { checkLeaderCompleteness, checkOneLeader } from './safety-checks.js';
import type { Append } from './messages.js';
import { becomeFollower, type RaftState } from './state.js';
import { asLogIndex, asTerm } from './types.js';

const ZERO_TERM = asTerm(0);

export function onAppend(state: RaftState, nowMs: number, append: Append): void {
  if (append.term < state.term) {
    reject(state, append);
    return;
  }
  checkOneLeader(state, append);
  checkLeaderCompleteness(state.log, append);
  becomeFollower(state, nowMs, append.term, append.from);
  if (append.leaderCommit > state.leaderCommitSeen) state.leaderCommitSeen = append.leaderCommit;
  // An append request that starts before the snapshot index is stale. The snapshot covers only committed entries,
  // so the log matches the leader's log up to the snapshot index.
  const late = append.prevLogIndex < state.log.baseIndex;
  if (!late && state.log.termAt(append.prevLogIndex) !== append.prevLogTerm) {
    reject(state, append);
    return;
  }
  const matchIndex = late ? state.log.baseIndex : state.log.appendAfter(append.prevLogIndex, append.entries);
  const commit = asLogIndex(Math.min(append.leaderCommit, matchIndex));
  if (state.log.commitTo(commit) && state.config.persistCommit) state.hardStateDirty = true;
  state.messagesAfterPersist.push({
    kind: 'appendReply',
    from: state.config.id,
    to: append.from,
    term: state.term,
    accepted: true,
    matchIndex,
    commitIndex: state.log.commitIndex,
    readRound: append.readRound,
  });
}

/**
 * Rejects an append request and includes a conflict hint that tells the leader where to probe next. With the hint,
 * the leader needs at most one round trip per term to find the match index.
 */
function reject(state: RaftState, append: Append): void {
  const hintIndex = state.log.findConflictByTerm(append.prevLogIndex, append.prevLogTerm);
  state.messagesAfterPersist.push({
    kind: 'appendReply',
    from: state.config.id,
    to: append.from,
    term: state.term,
    accepted: false,
    rejectedIndex: append.prevLogIndex,
    hintIndex,
    hintTerm: state.log.termAt(hintIndex) ?? ZERO_TERM,
    // ReadIndex round numbers restart at 1 in each term. Do not echo a round from an earlier term, because it could
    // wrongly confirm a read in the current term (B29).
    readRound: append.term === state.term ? append.readRound : 0,
  });
}
