/** Leader election: pre-votes, votes, and leader stickiness, which protects a working leader from disruption. */

import { invariant } from '../base/invariant.js';
import { becomeLeader } from './leader.js';
import type { CommitClaim, VoteReply, VoteRequest } from './messages.js';
import { voteResult } from './quorum.js';
import {
  becomeFollower,
  endLeadership,
  clearLeader,
  canReachQuorum,
  isTrusted,
  isUnwritten,
  isVoter,
  mayCampaign,
  recordDeposed,
  type RaftState,
  canVote,
  scheduleCampaign,
  votersOf,
} from './state.js';
import { asTerm, type BrokerId, type Term } from './types.js';

/**
 * How long a replica postpones its own campaign after granting a pre-vote, as a multiple of `rankDelayMs`. The
 * delay exceeds one round of voting, even when many Raft groups hold elections at once.
 */
const PRE_VOTE_DEFER_RANKS = 5;

/**
 * Starts a pre-vote (Ongaro's thesis, section 9.6). A pre-vote checks whether this replica could win an election,
 * and does not increment the term. Skips peers that are down.
 */
export function startPreVote(state: RaftState, nowMs: number): void {
  invariant(
    state.role !== 'leader' && isVoter(state),
    'cannot start an election: this replica is not a voter or is already the leader',
  );
  state.role = 'preCandidate';
  state.leader = undefined;
  state.campaign = { votes: new Map(), leadershipTransfer: false, ownVoteSequence: undefined };
  state.campaign.votes.set(state.config.id, true);
  setCampaignTimeout(state, nowMs);
  requestVotes(state, true, false);
  tallyVotes(state, nowMs);
}

/**
 * Starts an election in a new term (Raft section 5.2). The candidate first persists its vote for itself. Only then
 * does it count that vote and send vote requests, so it never campaigns twice in one term.
 */
export function startCampaign(state: RaftState, nowMs: number, leadershipTransfer: boolean): void {
  invariant(
    state.role !== 'leader' && isVoter(state),
    'cannot start an election: this replica is not a voter or is already the leader',
  );
  if (state.leader !== undefined) recordDeposed(state, nowMs, state.leader);
  state.role = 'candidate';
  state.term = asTerm(state.term + 1);
  state.votedFor = state.config.id;
  state.leader = undefined;
  state.hardStateDirty = true;
  state.campaign = {
    votes: new Map(),
    leadershipTransfer,
    ownVoteSequence: state.writeSequence + 1,
  };
  setCampaignTimeout(state, nowMs);
  requestVotes(state, false, leadershipTransfer);
}

/**
 * Starts term 1 of a group that has an initial leader. All other voters implicitly vote for the initial leader and
 * wait for it. The initial leader takes over only after persisting its own vote, so that it cannot start term 1
 * twice. Returns false if the group has no reachable initial leader or needs a normal election.
 */
export function startInitialTerm(state: RaftState, nowMs: number): boolean {
  const { id, initialLeader, tuning } = state.config;
  if (initialLeader === undefined || !isUnwritten(state) || !mayCampaign(state) || !canReachQuorum(state))
    return false;
  if (initialLeader !== id && !state.alive.has(initialLeader)) return false;
  state.electionDeadlineMs = nowMs + tuning.initialLeaderWaitMs;
  if (initialLeader !== id) {
    state.awaited = initialLeader;
    return true;
  }
  state.role = 'candidate';
  state.hardStateDirty = true;
  const others = votersOf(state).filter((voter) => voter !== id);
  state.campaign = {
    votes: new Map(others.map((voter) => [voter, true])),
    leadershipTransfer: false,
    ownVoteSequence: state.writeSequence + 1,
  };
  return true;
}

/**
 * Handles the initial leader's announcement. This replica becomes a follower only if it was waiting for that
 * leader. Any other replica learns the leader from an append request, because an append also tells a replica
 * whether it was removed from the group.
 */
export function followInitialLeader(state: RaftState, nowMs: number, leader: BrokerId, term: Term): void {
  if (leader !== state.config.initialLeader || leader !== state.awaited || term !== state.term) return;
  if (isUnwritten(state)) becomeFollower(state, nowMs, term, leader);
}

/** Counts the candidate's own vote after it is durable. */
export function countOwnVote(state: RaftState, nowMs: number): void {
  const own = state.campaign?.ownVoteSequence;
  if (state.role !== 'candidate' || own === undefined || own > state.persistedSequence) return;
  state.campaign?.votes.set(state.config.id, true);
  tallyVotes(state, nowMs);
}

/**
 * Handles a vote or pre-vote request. Learners and non-members also vote, because they may be voters in the
 * candidate's newer membership (etcd/raft, campaign_learner_must_vote). The candidate's membership determines which
 * votes count.
 */
export function onVoteRequest(state: RaftState, nowMs: number, request: VoteRequest): void {
  learnCommit(state, nowMs, request);
  // If the current leader requests votes for a later term, it has stepped down, regardless of the election result.
  if (request.term > state.term && request.from === state.leader) {
    endLeadership(state, nowMs, request.from, state.term);
  }
  if (request.term < state.term || sticksToLeader(state, request) || !canVote(state)) {
    reply(state, request, false);
    announceLeader(state, request.from);
    return;
  }
  if (request.preVote) {
    const granted =
      request.term > state.term && state.log.isUpToDate(request.lastLogIndex, request.lastLogTerm);
    if (granted) deferCampaign(state, nowMs, request.from);
    reply(state, request, granted);
    return;
  }
  if (request.term > state.term) becomeFollower(state, nowMs, request.term, undefined);
  const free = state.votedFor === undefined || state.votedFor === request.from;
  const granted = free && state.log.isUpToDate(request.lastLogIndex, request.lastLogTerm);
  if (granted) {
    state.role = 'follower';
    state.campaign = undefined;
    if (state.votedFor === undefined) {
      state.votedFor = request.from;
      state.hardStateDirty = true;
    }
    awaitCandidate(state, nowMs, request.from);
  }
  reply(state, request, granted);
}

/**
 * Implements leader stickiness: returns whether to reject a vote request because the current leader is still
 * reachable. Elections started by a leadership transfer are exempt.
 */
function sticksToLeader(state: RaftState, request: VoteRequest): boolean {
  const { leader } = state;
  if (leader === undefined || leader === request.from || request.leadershipTransfer) return false;
  return leader === state.config.id || isTrusted(state, leader);
}

/**
 * Schedules an append request to a campaigning voter, unless an append to that voter is already in flight. Without
 * this request, the voter in an idle group would never discover the leader, and the leader would never see the
 * voter's higher term.
 */
function announceLeader(state: RaftState, voter: BrokerId): void {
  const progress = state.leadership?.progress.get(voter);
  if (progress?.waitingSinceMs === undefined) progress?.toProbe();
}

/**
 * Advances the commit index to the commit index in a vote message. Doing so is safe if the local entry at that
 * index has the same term as the sender's entry.
 */
function learnCommit(state: RaftState, nowMs: number, claim: CommitClaim): void {
  const { log, role } = state;
  if (role === 'leader' || log.termAt(claim.commitIndex) !== claim.commitTerm) return;
  const { membershipIndex } = log;
  if (log.commitTo(claim.commitIndex) && state.config.persistCommit) state.hardStateDirty = true;
  // The newly committed membership may have a reachable quorum, so schedule a campaign.
  const waits = role === 'follower' && state.leader === undefined && state.electionDeadlineMs === Infinity;
  if (waits && log.membershipIndex !== membershipIndex) scheduleCampaign(state, nowMs);
}

function commitClaim({ log }: RaftState): CommitClaim {
  const { commitIndex } = log;
  return { commitIndex, commitTerm: log.termAt(commitIndex) ?? asTerm(0) };
}

export function onVoteReply(state: RaftState, nowMs: number, reply: VoteReply): void {
  learnCommit(state, nowMs, reply);
  if (!reply.granted && reply.term > state.term) {
    becomeFollower(state, nowMs, reply.term, undefined);
    return;
  }
  countVote(state, nowMs, reply.from, reply.preVote, reply.requestedTerm, reply.granted);
}

function countVote(
  state: RaftState,
  nowMs: number,
  voter: BrokerId,
  preVote: boolean,
  term: Term,
  granted: boolean,
): void {
  const { campaign } = state;
  if (campaign === undefined) return;
  const expectedTerm = preVote ? state.term + 1 : state.term;
  const expectedRole = preVote ? 'preCandidate' : 'candidate';
  if (state.role !== expectedRole || term !== expectedTerm) return;
  if (!campaign.votes.has(voter)) campaign.votes.set(voter, granted);
  tallyVotes(state, nowMs);
}

/** Abandons the current campaign and schedules the next one. */
export function failCampaign(state: RaftState, nowMs: number): void {
  state.role = 'follower';
  state.campaign = undefined;
  state.failedCampaigns += 1;
  scheduleCampaign(state, nowMs);
}

/**
 * Tallies the votes of the active membership and ends the campaign if it is won or lost. A voter that is down
 * counts as a rejection.
 */
function tallyVotes(state: RaftState, nowMs: number): void {
  const { campaign } = state;
  if (campaign === undefined) return;
  if (!mayCampaign(state)) {
    failCampaign(state, nowMs);
    return;
  }
  let granted = 0;
  let rejected = 0;
  const voters = votersOf(state);
  for (const voter of voters) {
    const vote = campaign.votes.get(voter);
    if (vote === true) granted += 1;
    else if (vote === false || (voter !== state.config.id && !state.alive.has(voter))) rejected += 1;
  }
  switch (voteResult(voters.length, granted, rejected)) {
    case 'won':
      if (state.role === 'preCandidate') startCampaign(state, nowMs, false);
      // An initial leader starts with the implicit votes of all other voters, but must still wait until its own
      // vote is durable.
      else if (campaign.votes.has(state.config.id)) becomeLeader(state, nowMs);
      break;
    case 'lost':
      failCampaign(state, nowMs);
      break;
    case 'pending':
      break;
  }
}

/**
 * Postpones this replica's campaign after it grants a pre-vote. Each candidate can cause only one postponement.
 * Otherwise, repeated pre-votes from a candidate that cannot win would block the election.
 */
function deferCampaign(state: RaftState, nowMs: number, candidate: BrokerId): void {
  if (state.role !== 'follower' || state.awaited === candidate) return;
  state.awaited = candidate;
  const laterMs = nowMs + PRE_VOTE_DEFER_RANKS * state.config.tuning.rankDelayMs;
  if (state.electionDeadlineMs < laterMs) state.electionDeadlineMs = laterMs;
}

/**
 * Resets the election timer after this replica grants a vote. If the link to the candidate is already down, the
 * timer is set to only `unconfirmedLeaderMs`. If the link fails later, `lostPeer` ends the wait.
 */
function awaitCandidate(state: RaftState, nowMs: number, candidate: BrokerId): void {
  state.awaited = candidate;
  if (state.alive.has(candidate)) setCampaignTimeout(state, nowMs);
  else state.electionDeadlineMs = nowMs + state.config.tuning.unconfirmedLeaderMs;
}

/**
 * Handles a lost link to a peer. Counts the peer's outstanding vote as a rejection. Schedules a campaign if the
 * peer was the leader or the candidate that this replica was waiting for.
 */
export function lostPeer(state: RaftState, nowMs: number, peer: BrokerId): void {
  tallyVotes(state, nowMs);
  if (state.leader === peer) clearLeader(state, nowMs);
  else if (state.awaited === peer && state.role === 'follower' && state.leader === undefined) {
    scheduleCampaign(state, nowMs);
  }
}

/** Counts a failed vote request as a rejection, so that the campaign does not wait for a response. */
export function onVoteRequestFailed(state: RaftState, nowMs: number, request: VoteRequest): void {
  countVote(state, nowMs, request.to, request.preVote, request.term, false);
}

function requestVotes(state: RaftState, preVote: boolean, leadershipTransfer: boolean): void {
  for (const peer of votersOf(state)) {
    if (peer === state.config.id || !state.alive.has(peer)) continue;
    const request: VoteRequest = {
      kind: 'voteRequest',
      from: state.config.id,
      to: peer,
      term: preVote ? asTerm(state.term + 1) : state.term,
      preVote,
      leadershipTransfer,
      lastLogIndex: state.log.lastIndex,
      lastLogTerm: state.log.lastTerm,
      ...commitClaim(state),
    };
    (preVote ? state.messages : state.messagesAfterPersist).push(request);
  }
}

function reply(state: RaftState, request: VoteRequest, granted: boolean): void {
  state.messagesAfterPersist.push({
    kind: 'voteReply',
    from: state.config.id,
    to: request.from,
    term: state.term,
    preVote: request.preVote,
    requestedTerm: request.term,
    granted,
    ...commitClaim(state),
  });
}

function setCampaignTimeout(state: RaftState, nowMs: number): void {
  state.electionDeadlineMs = nowMs + randomElectionTimeout(state);
}

function randomElectionTimeout(state: RaftState): number {
  const { electionTimeoutMsMin, electionTimeoutMsMax } = state.config.tuning;
  return electionTimeoutMsMin + state.config.random() * (electionTimeoutMsMax - electionTimeoutMsMin);
}
