/** Handles the timers of a Raft replica. */

import { failCampaign, startCampaign, startPreVote } from './election.js';
import { retransmit } from './leader.js';
import { resign } from './resign.js';
import { clearLeader, mayCampaign, type RaftState } from './state.js';
import { expireTransfer } from './transfer.js';

/** Runs the timers that have expired at `nowMs`. */
export function tick(state: RaftState, nowMs: number): void {
  if (state.leadership !== undefined) {
    if (state.leadership.checkQuorumDeadlineMs <= nowMs) {
      resign(state, nowMs, 'QUORUM_LOST');
      return;
    }
    expireTransfer(state, nowMs);
    retransmit(state, nowMs);
    return;
  }
  if (state.electionDeadlineMs > nowMs) return;
  if (state.leader !== undefined) clearLeader(state, nowMs);
  else if (state.role !== 'follower') failCampaign(state, nowMs);
  // A new group skips the pre-vote, because there is no leader to disrupt before term 1.
  else if (mayCampaign(state) && state.term === 0) startCampaign(state, nowMs, false);
  else if (mayCampaign(state)) startPreVote(state, nowMs);
  else state.electionDeadlineMs = Infinity;
}
