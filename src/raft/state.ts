/**
 * The Raft state of one replica, and its role transitions.
 *
 * The caller always passes in the time, as milliseconds on a monotonic clock. The caller also reports peer
 * liveness. Liveness is tracked per pair of brokers, so an idle Raft group has no timers and sends no messages.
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
   * Sequence number of the write that persists the candidate's own vote. The vote counts only after that write is
   * durable. Undefined in a pre-vote.
   */
  ownVoteSequence: number | undefined;
}

/** A leadership transfer in progress. */
export interface Transfer {
  readonly target: BrokerId;
  /** Log index that the transfer target must reach before the leader blocks writes. */
  readonly catchUpIndex: LogIndex;
  readonly maxBlockMs: number;
  readonly cause: TransferCause;
  /** Deadline for the current phase of the leadership transfer. */
  deadlineMs: number;
  blocked: boolean;
  /** Time when the leader started blocking writes, or Infinity if writes are still accepted. */
  blockedSinceMs: number;
  timeoutNowSent: boolean;
}

/** ID of a linearizable read. IDs are unique within one replica and may be reused after a restart. */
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

/** A confirmed linearizable read. It can be served once the state machine has applied `index`. */
export interface ConfirmedRead {
  readonly id: ReadId;
  /**
   * The read index, which is the commit index at the start of the ReadIndex round. The read index covers every
   * entry committed before the read arrived.
   */
  readonly index: LogIndex;
}

/** State that exists only on the leader. */
export interface Leadership {
  /** Time when this replica won the election. */
  readonly sinceMs: number;
  /** Replication progress of every other member, including learners. */
  readonly progress: Map<BrokerId, Progress>;
  /**
   * Index of the term's no-op entry, or 0 if the term has no such entry. The leader's commit index is up to date
   * once the no-op entry commits.
   */
  readonly termStart: LogIndex;
  readonly uncommitted: { readonly index: LogIndex; readonly bytes: number }[];
  uncommittedBytes: number;
  /**
   * CheckQuorum deadline. The leader steps down if no quorum is reachable by this time. Infinity while a quorum is
   * reachable.
   */
  checkQuorumDeadlineMs: number;
  /**
   * Deadline for sending the commit index to followers in an empty AppendEntries request. Infinity if there is no
   * new commit index to send.
   */
  commitDueMs: number;
  transfer: Transfer | undefined;
  /**
   * Members that rejected a leadership transfer because they are shutting down. A member is removed from this set
   * when its link drops or reconnects.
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
   * Highest term whose leader is known to have stepped down. A delayed AppendEntries request from that term does
   * not prove that the sender is still the leader.
   */
  endedTerm: Term;
  /** Highest commit index that a leader has sent since startup, even in a rejected append. 0 if none. */
  leaderCommitSeen: LogIndex;
  /** Other brokers whose links are up, including brokers that are not members of the group. */
  readonly alive: Set<BrokerId>;
  /**
   * Election timer deadline. When the timer expires, the replica starts an election or abandons the current
   * election. Infinity if the timer is not set.
   */
  electionDeadlineMs: number;
  /**
   * The candidate that last received this replica's vote or pre-vote. Undefined if there is no such candidate or it
   * can no longer win.
   */
  awaited: BrokerId | undefined;
  /** Number of consecutive failed elections. This count determines the election backoff. */
  failedCampaigns: number;
  campaign: Campaign | undefined;
  leadership: Leadership | undefined;
  /** The most recent resignation of this replica. */
  resignation: Resignation | undefined;
  /**
   * A partially received snapshot. The received chunks are retained across disconnects so that the transfer can
   * resume.
   */
  incomingSnapshot: SnapshotAssembler | undefined;
  /** The replica that recently lost leadership. That replica has the lowest election priority until `untilMs`. */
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

/** Returns whether the replica has never written to disk. Such a replica has never voted or been the leader. */
export function isUnwritten({ isFirstTerm, writeSequence }: RaftState): boolean {
  return isFirstTerm && writeSequence === 0;
}

/** Returns the voters of the active membership in order of preference. */
export function votersOf(state: RaftState): readonly BrokerId[] {
  return state.log.membership.voters;
}

/**
 * Returns whether this replica is in the voter set and `canVote` is true. Learners and non-members never start an
 * election.
 */
export function isVoter(state: RaftState): boolean {
  return canVote(state) && votersOf(state).includes(state.config.id);
}

/** Returns whether this replica is a voter whose broker is not shutting down. */
export function mayCampaign(state: RaftState): boolean {
  return isVoter(state) && state.config.mayLead?.() !== false;
}

/**
 * Returns whether this replica may vote, which requires its log to have reached `votesFrom`. A shorter log may be
 * missing entries that the replica previously acknowledged.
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
 * Resets a follower's election timer after contact with the leader.
 *
 * No timer is needed while the link to the leader is up, because losing the link triggers an election. If the link
 * is down or the leader has stepped down, the timer is set to `unconfirmedLeaderMs`. This timeout ensures that an
 * election still happens if an event is missed (B31).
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
 * Records that `leader` has stepped down in `term`. Schedules an election if this replica was following `leader` or
 * waiting for `leader` to win.
 */
export function endLeadership(state: RaftState, nowMs: number, leader: BrokerId, term: Term): void {
  if (term > state.endedTerm) state.endedTerm = term;
  if (term !== state.term) return;
  if (state.role === 'follower' && state.leader === undefined && state.awaited === leader) {
    recordDeposed(state, nowMs, leader);
    scheduleCampaign(state, nowMs);
  } else clearLeader(state, nowMs);
}

/**
 * Clears the current leader and schedules an election. Called, for example, when the link to the leader fails or
 * the leader resigns.
 */
export function clearLeader(state: RaftState, nowMs: number): void {
  if (state.role !== 'follower' || state.leader === undefined) return;
  recordDeposed(state, nowMs, state.leader);
  state.leader = undefined;
  scheduleCampaign(state, nowMs);
}

/**
 * Records that a replica lost leadership. That replica has the lowest election priority until its cool-down
 * expires.
 */
export function recordDeposed(state: RaftState, nowMs: number, id: BrokerId): void {
  state.deposed = { id, untilMs: nowMs + state.config.tuning.deposedCooldownMs };
}

/**
 * Sets the election timer. The most preferred live voter starts an election immediately, and each later voter waits
 * an additional `rankDelayMs`. After the first failed election, only jitter is added, because other voters may have
 * detected the leader's failure slightly later. Further failures use exponential backoff.
 *
 * The timer is not set if this replica may not campaign or no quorum is reachable. `linkUp` sets the timer when a
 * peer reconnects.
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
 * Sets the initial election timer of a replica that starts without a known leader.
 *
 * In a new Raft group, the preferred leader starts an election immediately. The other voters wait a full election
 * timeout if the preferred leader is alive. In all other cases, the replica waits `leaderDiscoveryMs` to hear from
 * an existing leader.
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
 * Returns a voter's election rank, which is its position among the live voters in preference order. A recently
 * deposed leader ranks last.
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
