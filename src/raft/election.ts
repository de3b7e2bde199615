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
 * Number of rank delays by which a replica postpones its campaign after granting a pre-vote. Exceeds one round of
 * voting for many groups.
 */
const PRE_VOTE_DEFER_RANKS = 5;

/**
 * Starts a pre-vote, which checks whether a campaign could win without changing any term (Ongaro's thesis, section
 * 9.6). Skips peers that are down.
 */
export function startPreVote(state: RaftState, nowMs: number): void {
  invariant(state.role !== 'leader' && isVoter(state), 'only a voter that is not the leader may campaign');
  state.role = 'preCandidate';
  state.leader = undefined;
  state.campaign = { votes: new Map(), leadershipTransfer: false, ownVoteSequence: undefined };
  state.campaign.votes.set(state.config.id, true);
  setCampaignTimeout(state, nowMs);
  requestVotes(state, true, false);
  tallyVotes(state, nowMs);
}

/**
 * Starts an election in a new term (Raft section 5.2). The candidate counts its own vote and sends vote requests
 * only after that vote is durable, so it never campaigns twice in one term.
 */
export function startCampaign(state: RaftState, nowMs: number, leadershipTransfer: boolean): void {
  invariant(state.role !== 'leader' && isVoter(state), 'only a voter that is not the leader may campaign');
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
 * Starts term 1 of a group that has an initial leader. The initial leader implicitly holds all other votes, and
 * takes over after its own vote is durable so that it cannot start the term twice. Other replicas wait for it.
 * Returns false if the group has no reachable initial leader or needs a normal election.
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
 * Follows the initial leader on its announcement, if this replica is waiting for it. Other replicas learn the
 * leader from an append, which also tells them whether they were removed.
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
 * Handles a vote or pre-vote request. Learners and non-members also vote, because the candidate may have a newer
 * membership in which they are voters (etcd/raft, campaign_learner_must_vote). The candidate's membership
 * determines which votes count.
 */
export function onVoteRequest(state: RaftState, nowMs: number, request: VoteRequest): void {
  learnCommit(state, nowMs, request);
  // A leader that requests votes for a later term has stepped down, whatever the result of the election.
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
 * Returns whether to reject a vote because the current leader is still reachable. Campaigns started by a leadership
 * transfer are exempt.
 */
function sticksToLeader(state: RaftState, request: VoteRequest): boolean {
  const { leader } = state;
  if (leader === undefined || leader === request.from || request.leadershipTransfer) return false;
  return leader === state.config.id || isTrusted(state, leader);
}

/**
 * Schedules an append to a campaigning voter if the leader has none in flight. In an idle group, the voter would
 * otherwise never learn the leader, and the leader would never learn of the voter's later term.
 */
function announceLeader(state: RaftState, voter: BrokerId): void {
  const progress = state.leadership?.progress.get(voter);
  if (progress?.waitingSinceMs === undefined) progress?.toProbe();
}

/**
 * Advances the commit index from a vote message. This is safe if the local log has the same entry at that index.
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
      // An initial leader holds the other votes before its own vote is durable, and must wait for that write.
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
 * Postpones this replica's campaign after it grants a pre-vote. Does so only once per candidate, so that repeated
 * pre-votes from a candidate that cannot win do not block one that can.
 */
function deferCampaign(state: RaftState, nowMs: number, candidate: BrokerId): void {
  if (state.role !== 'follower' || state.awaited === candidate) return;
  state.awaited = candidate;
  const laterMs = nowMs + PRE_VOTE_DEFER_RANKS * state.config.tuning.rankDelayMs;
  if (state.electionDeadlineMs < laterMs) state.electionDeadlineMs = laterMs;
}

/**
 * Waits one election timeout for the candidate that received this replica's vote. `lostPeer` ends the wait if the
 * link fails. If the link is already down, waits only `unconfirmedLeaderMs`.
 */
function awaitCandidate(state: RaftState, nowMs: number, candidate: BrokerId): void {
  state.awaited = candidate;
  if (state.alive.has(candidate)) setCampaignTimeout(state, nowMs);
  else state.electionDeadlineMs = nowMs + state.config.tuning.unconfirmedLeaderMs;
}

/**
 * Handles a lost link: counts the peer's missing vote as a rejection, and schedules a campaign if the peer was the
 * leader or the awaited candidate.
 */
export function lostPeer(state: RaftState, nowMs: number, peer: BrokerId): void {
  tallyVotes(state, nowMs);
  if (state.leader === peer) clearLeader(state, nowMs);
  else if (state.awaited === peer && state.role === 'follower' && state.leader === undefined) {
    scheduleCampaign(state, nowMs);
  }
}

/** Counts a failed vote request as a rejection, so that the campaign does not wait for it. */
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
