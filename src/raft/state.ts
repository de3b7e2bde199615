/**
 * The Raft state of one replica, and its role transitions.
 *
 * Time is always passed in, as milliseconds on a monotonic clock. Peer liveness is also an input. It is tracked per
 * pair of brokers and not per group, so an idle group has no timers and sends no messages.
 */

import { invariant } from '../base/invariant.js';
import type { RaftConfig } from './config.js';
import type { RaftLog } from './log.js';
import type { SnapshotAssembler } from './snapshot-assembler.js';
import type { Message, TransferCause } from './messages.js';
import type { Progress } from './progress.js';
import { quorumSize } from './quorum.js';
import { type BrokerId, type LogIndex, type Resignation, type Term } from './types.js';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** An election or pre-vote in progress. */
export interface Campaign {
  readonly votes: Map<BrokerId, boolean>;
  readonly leadershipTransfer: boolean;
  /**
   * Sequence number of the write that persists the candidate's own vote, which counts only after that write.
   * Undefined in a pre-vote.
   */
  ownVoteSequence: number | undefined;
}

/** A leadership transfer in progress. */
export interface Transfer {
  readonly target: BrokerId;
  /** The target must reach this index before writes are blocked. */
  readonly catchUpIndex: LogIndex;
  readonly maxBlockMs: number;
  readonly cause: TransferCause;
  /** Time at which the current phase of the transfer times out. */
  deadlineMs: number;
  blocked: boolean;
  /** Time at which writes were blocked, or Infinity if they are still accepted. */
  blockedSinceMs: number;
  timeoutNowSent: boolean;
}

/** ID of a linearizable read, unique within this replica until it restarts. */
export type ReadId = number;

/** Linearizable reads that are waiting for a quorum to confirm leadership. See reads.ts. */
export interface WaitingReads {
  /** Reads queued since the last round started. */
  queued: ReadId[];
  /** Rounds that a quorum has not acknowledged yet, oldest first. */
  readonly rounds: { readonly round: number; readonly index: LogIndex; readonly ids: readonly ReadId[] }[];
  /** Total number of reads in `queued` and `rounds`. */
  waiting: number;
  /** Number of the latest round started in this term, or 0 if there is none. */
  lastRound: number;
}

/** A read that can be served from the state at `index` or later. */
export interface ConfirmedRead {
  readonly id: ReadId;
  /**
   * The read index: the commit index when the read's round started. It covers every entry committed before the read
   * arrived.
   */
  readonly index: LogIndex;
}

/** State that exists only on the leader. */
export interface Leadership {
  /** Time at which the election was won. */
  readonly sinceMs: number;
  /** Replication progress of every other member, including learners. */
  readonly progress: Map<BrokerId, Progress>;
  /**
   * Index of the term's no-op entry, or 0 if it has none. The leader's commit index is up to date after this entry
   * commits.
   */
  readonly termStart: LogIndex;
  readonly uncommitted: { readonly index: LogIndex; readonly bytes: number }[];
  uncommittedBytes: number;
  /** Time at which the leader steps down for lack of a quorum, or Infinity while a quorum is reachable. */
  checkQuorumDeadlineMs: number;
  /**
   * Time at which to send the commit index without entries, or Infinity if no commit index is waiting to be sent.
   */
  commitDueMs: number;
  transfer: Transfer | undefined;
  /**
   * Members that rejected a transfer because they are shutting down. A member is removed when its link drops or
   * reconnects.
   */
  readonly leaving: Set<BrokerId>;
  readonly reads: WaitingReads;
}

export interface RaftState {
  readonly config: RaftConfig;
  readonly log: RaftLog;
  role: Role;
  term: Term;
  votedFor: BrokerId | undefined;
  /** Whether this replica started without a persisted term. */
  readonly isFirstTerm: boolean;
  /** The leader of `term`, if known. */
  leader: BrokerId | undefined;
  /**
   * Highest term whose leader is known to have stepped down. Delayed appends from that term do not restore trust in
   * the leader.
   */
  endedTerm: Term;
  /** Other brokers whose links are up, including brokers that are not members of the group. */
  readonly alive: Set<BrokerId>;
  /** Time at which to start a campaign or abandon the current one. Infinity if no election timer is set. */
  electionDeadlineMs: number;
  /** The candidate that received this replica's last vote or pre-vote and may still win, if any. */
  awaited: BrokerId | undefined;
  /** Number of consecutive failed campaigns, which determines the backoff. */
  failedCampaigns: number;
  campaign: Campaign | undefined;
  leadership: Leadership | undefined;
  /** The most recent resignation of this replica. */
  resignation: Resignation | undefined;
  /** A partially received snapshot. It is retained across disconnects so that the transfer can resume. */
  incomingSnapshot: SnapshotAssembler | undefined;
  /** The replica that recently lost leadership. It ranks last in the preference order until `untilMs`. */
  deposed: { readonly id: BrokerId; readonly untilMs: number } | undefined;
  /** Whether the hard state has changed since the last `Ready`. */
  hardStateDirty: boolean;
  /** Highest commit index submitted to storage, in a hard state or a snapshot. */
  commitWritten: LogIndex;
  /** Sequence number of the first write that recorded the active membership as committed. */
  membershipSequence: number;
  writeSequence: number;
  persistedSequence: number;
  messages: Message[];
  messagesAfterPersist: Message[];
  /** ID of the most recently requested read. */
  readSequence: number;
  confirmedReads: ConfirmedRead[];
  rejectedReads: ReadId[];
}

/** Returns whether the replica has never written to disk, and so has never voted or led. */
export function isUnwritten({ isFirstTerm, writeSequence }: RaftState): boolean {
  return isFirstTerm && writeSequence === 0;
}

/** Returns the voters of the active membership in order of preference. */
export function votersOf(state: RaftState): readonly BrokerId[] {
  return state.log.membership.voters;
}

/** Returns whether this replica is a voter that is allowed to vote. Learners and non-members never campaign. */
export function isVoter(state: RaftState): boolean {
  return canVote(state) && votersOf(state).includes(state.config.id);
}

/** Returns whether this replica is a voter whose broker is not shutting down. */
export function mayCampaign(state: RaftState): boolean {
  return isVoter(state) && state.config.mayLead?.() !== false;
}

/**
 * Returns whether the log has reached `votesFrom`. Before that, the replica may be missing entries that it once
 * acknowledged.
 */
export function canVote({ config, log }: RaftState): boolean {
  return log.lastIndex >= (config.votesFrom ?? 0);
}

/** Returns whether a quorum of voters is reachable, counting this replica if it is a voter. */
export function canReachQuorum(state: RaftState): boolean {
  return canReachQuorumOf(state, votersOf(state));
}

export function canReachQuorumOf(state: RaftState, voters: readonly BrokerId[]): boolean {
  if (voters.length === 0) return false;
  const reachable = voters.filter((voter) => voter === state.config.id || state.alive.has(voter));
  return reachable.length >= quorumSize(voters.length);
}

/** Becomes a follower in `term`. `leader` is undefined if the leader is unknown. */
export function becomeFollower(
  state: RaftState,
  nowMs: number,
  term: Term,
  leader: BrokerId | undefined,
): void {
  invariant(term >= state.term, 'the term must not decrease (I13)', { term, current: state.term });
  if (term > state.term) {
    if (state.leader !== undefined) recordDeposed(state, nowMs, state.leader);
    state.term = term;
    state.votedFor = undefined;
    state.leader = undefined;
    state.hardStateDirty = true;
  }
  state.role = 'follower';
  state.campaign = undefined;
  if (state.leadership !== undefined) rejectReads(state, state.leadership);
  state.leadership = undefined;
  if (leader === undefined) {
    if (state.leader !== undefined) recordDeposed(state, nowMs, state.leader);
    state.leader = undefined;
    scheduleCampaign(state, nowMs);
  } else {
    followLeader(state, nowMs, leader);
  }
}

/** Rejects all pending reads, because a former leader can no longer confirm them. */
function rejectReads(state: RaftState, { reads }: Leadership): void {
  for (const { ids } of reads.rounds) state.rejectedReads.push(...ids);
  state.rejectedReads.push(...reads.queued);
}

function followLeader(state: RaftState, nowMs: number, leader: BrokerId): void {
  invariant(
    state.leader === undefined || state.leader === leader,
    'a term must have at most one leader (I3)',
    {
      term: state.term,
      known: state.leader,
      claims: leader,
    },
  );
  watchLeader(state, nowMs, leader);
  if (state.leader === leader) return;
  if (state.deposed !== undefined && (state.deposed.id === leader || state.deposed.untilMs <= nowMs)) {
    state.deposed = undefined;
  }
  state.leader = leader;
  state.failedCampaigns = 0;
}

/**
 * Sets a follower's election timer after contact with the leader. No timer is needed if the link is up, because
 * losing the link triggers an election. If the link is down or the leader's term has ended, the timer is
 * `unconfirmedLeaderMs`, so that a missed event cannot leave the group without a leader forever (B31).
 */
export function watchLeader(state: RaftState, nowMs: number, leader: BrokerId): void {
  const { unconfirmedLeaderMs } = state.config.tuning;
  state.electionDeadlineMs = isTrusted(state, leader) ? Infinity : nowMs + unconfirmedLeaderMs;
}

/** Returns whether the link to the leader is up and the leader is not known to have stepped down. */
export function isTrusted(state: RaftState, leader: BrokerId): boolean {
  return state.alive.has(leader) && state.term > state.endedTerm;
}

/**
 * Records that `leader` has stepped down from `term`. A follower that was following it, or waiting for it to win,
 * schedules a campaign.
 */
export function endLeadership(state: RaftState, nowMs: number, leader: BrokerId, term: Term): void {
  if (term > state.endedTerm) state.endedTerm = term;
  if (term !== state.term) return;
  if (state.role === 'follower' && state.leader === undefined && state.awaited === leader) {
    recordDeposed(state, nowMs, leader);
    scheduleCampaign(state, nowMs);
  } else clearLeader(state, nowMs);
}

/** Clears the current leader and schedules a campaign, for example because its link failed or it resigned. */
export function clearLeader(state: RaftState, nowMs: number): void {
  if (state.role !== 'follower' || state.leader === undefined) return;
  recordDeposed(state, nowMs, state.leader);
  state.leader = undefined;
  scheduleCampaign(state, nowMs);
}

/** Records that a replica lost leadership, so that it ranks last until its cool-down expires. */
export function recordDeposed(state: RaftState, nowMs: number, id: BrokerId): void {
  state.deposed = { id, untilMs: nowMs + state.config.tuning.deposedCooldownMs };
}

/**
 * Schedules the next campaign. The most preferred live voter campaigns immediately, and each later voter waits
 * another `rankDelayMs`. The first failed campaign adds only jitter, because other voters may have detected the
 * leader's failure slightly later. Further failures back off exponentially.
 *
 * No campaign is scheduled if this replica may not campaign or no quorum is reachable. `linkUp` schedules it when a
 * peer returns.
 */
export function scheduleCampaign(state: RaftState, nowMs: number): void {
  state.awaited = undefined;
  if (!mayCampaign(state) || !canReachQuorum(state)) {
    state.electionDeadlineMs = Infinity;
    return;
  }
  const { rankDelayMs, campaignBackoffMsMax } = state.config.tuning;
  const backoffMs = Math.min(
    campaignBackoffMsMax,
    rankDelayMs * (2 ** Math.min(Math.max(0, state.failedCampaigns - 1), 16) - 1),
  );
  const jitterMs = state.failedCampaigns === 0 ? 0 : state.config.random() * (backoffMs + rankDelayMs);
  state.electionDeadlineMs =
    nowMs + rankOf(state, nowMs, state.config.id) * rankDelayMs + backoffMs + jitterMs;
}

/**
 * Schedules the first campaign of a replica that starts without a known leader. In a new group, the preferred
 * leader campaigns immediately, and the others wait a full election timeout if it is alive. Otherwise, the replica
 * waits `leaderDiscoveryMs` to hear from an existing leader.
 */
export function scheduleFirstCampaign(state: RaftState, nowMs: number): void {
  scheduleCampaign(state, nowMs);
  const { id, tuning } = state.config;
  const voters = votersOf(state);
  const [preferred] = voters;
  if (voters.length === 1 || (state.term === 0 && preferred === id)) return;
  const awaitsPreferred = state.term === 0 && preferred !== undefined && state.alive.has(preferred);
  state.electionDeadlineMs += awaitsPreferred ? tuning.electionTimeoutMsMax : tuning.leaderDiscoveryMs;
}

/**
 * Returns a voter's position among the live voters in order of preference. A recently deposed leader ranks last.
 */
function rankOf(state: RaftState, nowMs: number, of: BrokerId): number {
  const { id } = state.config;
  const deposed = state.deposed !== undefined && state.deposed.untilMs > nowMs ? state.deposed.id : undefined;
  const live = votersOf(state).filter((voter) => voter === id || voter === of || state.alive.has(voter));
  const ordered = [
    ...live.filter((voter) => voter !== deposed),
    ...live.filter((voter) => voter === deposed),
  ];
  return ordered.indexOf(of);
}
