/** Dispatches Raft messages to their handlers. */

import { invariant, unreachable } from '../base/invariant.js';
import { onVoteReply, onVoteRequest, startCampaign } from './election.js';
import { onAppend } from './follower.js';
import { onAppendReply } from './leader.js';
import type { Message } from './messages.js';
import { onInstallSnapshot, onSnapshotReply } from './snapshot.js';
import { isUnwritten, mayCampaign, type RaftState } from './state.js';

/**
 * Processes a Raft message. Messages from non-members are accepted, because the sender may have a newer membership
 * than this replica. The response handlers count only responses from members.
 */
export function step(state: RaftState, nowMs: number, message: Message): void {
  invariant(message.to === state.config.id, 'received a Raft message that is addressed to another replica', {
    to: message.to,
  });
  if (message.from === state.config.id) return;
  // Persist the term before sending a response that carries it. A Raft group with an initial leader starts in term
  // 1 without having persisted that term.
  if (state.term > 0 && isUnwritten(state)) state.hardStateDirty = true;
  switch (message.kind) {
    case 'voteRequest':
      onVoteRequest(state, nowMs, message);
      break;
    case 'voteReply':
      onVoteReply(state, nowMs, message);
      break;
    case 'append':
      onAppend(state, nowMs, message);
      break;
    case 'appendReply':
      onAppendReply(state, nowMs, message);
      break;
    case 'installSnapshot':
      onInstallSnapshot(state, nowMs, message);
      break;
    case 'snapshotReply':
      onSnapshotReply(state, nowMs, message);
      break;
    case 'timeoutNow':
      if (message.term !== state.term || state.role === 'leader' || !mayCampaign(state)) return;
      startCampaign(state, nowMs, true);
      break;
    default:
      unreachable(message);
  }
}
