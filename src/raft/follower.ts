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
  // An append that starts before the snapshot index is stale. The snapshot covers only committed entries, so they
  // match.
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
 * Rejects an append with a hint for where the logs may match. Finding the match takes at most one round trip per
 * term.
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
    // Read rounds restart at 1 in each term, so a round from an earlier term must not confirm one in this term
    // (B29).
    readRound: append.term === state.term ? append.readRound : 0,
  });
}
