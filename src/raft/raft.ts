/**
 * The public interface of the Raft core, for one replica of one Raft group.
 *
 * Its inputs are messages, timer ticks, proposals, link state changes and write completions. Its only output is
 * `ready()`, whose contract is in ready.ts. The core performs no I/O and has no clock or random source of its own,
 * so a run can be replayed exactly from a seed.
 *
 * Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended version); Ongaro's
 * thesis, sections 3.10 (transfer), 4 (membership), 6.2 (CheckQuorum), 6.4 (ReadIndex) and 9.6 (PreVote). The
 * design follows etcd-io/raft with asynchronous storage writes.
 */

import { invariant } from '../base/invariant.js';
import { type RaftConfig, validateRaftConfig } from './config.js';
import { type ChangeResult, isCaughtUp, membershipIsKnown, proposeMembership } from './changes.js';
import { countOwnVote, followInitialLeader, onVoteRequestFailed, startPreVote } from './election.js';
import {
  advanceCommit,
  fillAppends,
  leaderDeadlineMs,
  propose,
  type ProposeResult,
  resetProgress,
} from './leader.js';
import { initialState } from './initial-state.js';
import { startReplica, linkDown, linkReconnected, linkUp } from './links.js';
import { type EntrySource, type LogObserver, RaftLog, type RecoveredLog, type Snapshot } from './log.js';
import type { Membership } from './membership.js';
import type { MembershipAt } from './memberships.js';
import type { Message, TransferCause, VoteRequest } from './messages.js';
import type { Progress } from './progress.js';
import { advanceReads, type ReadResult, requestRead } from './reads.js';
import { type Ready, takeReady } from './ready.js';
import { endLeadership, canReachQuorum, mayCampaign, type RaftState, type Role } from './state.js';
import { resign } from './resign.js';
import { step } from './step.js';
import { tick } from './tick.js';
import { bestFollower, startTransfer, transferRejected, type TransferResult } from './transfer.js';
import {
  type BrokerId,
  type EntryKind,
  type HardState,
  INITIAL_HARD_STATE,
  type LogIndex,
  type Resignation,
  type ResignationCause,
  type Term,
} from './types.js';

/** The Raft state recovered from disk on restart. */
export interface Recovered {
  readonly hardState: HardState;
  readonly log: RecoveredLog;
}

export class Raft {
  /** Term recovered from disk, or 0 for a new replica. */
  readonly recoveredTerm: Term;
  readonly #state: RaftState;

  constructor(config: RaftConfig, source: EntrySource, recovered?: Recovered, observer?: LogObserver) {
    validateRaftConfig(config);
    const hardState = recovered?.hardState ?? INITIAL_HARD_STATE;
    const initial = { voters: config.voters, learners: [] };
    const log = new RaftLog(source, initial, recovered?.log, hardState.commit, observer);
    invariant(log.lastTerm <= hardState.term, "the last entry's term must not exceed the current term", {
      lastTerm: log.lastTerm,
      term: hardState.term,
    });
    this.recoveredTerm = hardState.term;
    this.#state = initialState(config, log, hardState);
  }

  get role(): Role {
    return this.#state.role;
  }

  get term(): Term {
    return this.#state.term;
  }

  /** The leader of the current term, if known. */
  get leader(): BrokerId | undefined {
    return this.#state.leader;
  }

  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }

  get commitIndex(): LogIndex {
    return this.#state.log.commitIndex;
  }

  /** Highest log index that is durable on this replica. */
  get durableIndex(): LogIndex {
    return this.#state.log.durableIndex;
  }

  /** The active Raft membership (voters and learners). See memberships.ts. */
  get membership(): Membership {
    return this.#state.log.membership;
  }

  /** The latest membership in the log and its index, whether or not it is committed. */
  get newestMembership(): MembershipAt {
    return this.#state.log.newestMembership;
  }

  /** Highest commit index that a leader has sent to this replica since startup, or 0. */
  get leaderCommitSeen(): LogIndex {
    return this.#state.leaderCommitSeen;
  }

  /** Log index of the active membership, or 0 for the initial membership. */
  get membershipIndex(): LogIndex {
    return this.#state.log.membershipIndex;
  }

  /**
   * Whether this replica is the leader and a majority of the voters know that the active membership is committed.
   * While this is false, an election may still need votes from the previous voters. A removed broker must therefore
   * keep its replica.
   */
  get membershipIsKnown(): boolean {
    return membershipIsKnown(this.#state);
  }

  get voters(): readonly BrokerId[] {
    return this.membership.voters;
  }

  /** The latest snapshot, or undefined if the log was never compacted. */
  get snapshot(): Snapshot | undefined {
    return this.#state.log.snapshot;
  }

  termAt(index: LogIndex): Term | undefined {
    return this.#state.log.termAt(index);
  }

  /**
   * Whether this replica is the leader and has committed an entry in its current term. Only then is the leader's
   * commit index up to date.
   */
  get leadsWithCommit(): boolean {
    const { leadership, log } = this.#state;
    return leadership !== undefined && log.commitIndex >= leadership.termStart;
  }

  /**
   * The time when this replica became leader, and the index of its no-op entry (0 if there is no such entry).
   * Undefined if this replica is not the leader.
   */
  get electedAs(): { readonly sinceMs: number; readonly termStart: LogIndex } | undefined {
    return this.#state.leadership;
  }

  /** The most recent resignation of this replica, or undefined if it has never resigned. */
  get resignation(): Resignation | undefined {
    return this.#state.resignation;
  }

  /**
   * Returns the remaining cool-down of `replica` in milliseconds, or 0 if there is no cool-down. During its
   * cool-down, a deposed leader has the lowest election priority.
   */
  coolDownMs(nowMs: number, replica: BrokerId): number {
    const { deposed } = this.#state;
    return deposed?.id === replica ? Math.max(0, deposed.untilMs - nowMs) : 0;
  }

  /**
   * Returns the best target for a leadership transfer. Returns undefined if there is none or this replica is not
   * the leader.
   */
  successor(nowMs: number): BrokerId | undefined {
    return bestFollower(this.#state, nowMs);
  }

  /** Target of the leadership transfer in progress, if any. */
  get transferTarget(): BrokerId | undefined {
    return this.#state.leadership?.transfer?.target;
  }

  /** Whether a leadership transfer is blocking writes. */
  get isTransferBlockingWrites(): boolean {
    return this.#state.leadership?.transfer?.blocked === true;
  }

  /** Read-only replication progress of each follower. Empty if this replica is not the leader. */
  get progress(): ReadonlyMap<BrokerId, Readonly<Progress>> {
    return this.#state.leadership?.progress ?? new Map<BrokerId, Progress>();
  }

  /**
   * Returns whether a learner can be promoted to voter without delaying commits. The learner must be alive and
   * close to the end of the log.
   */
  isCaughtUp(learner: BrokerId): boolean {
    const progress = this.#state.leadership?.progress.get(learner);
    return progress !== undefined && this.isAlive(learner) && isCaughtUp(this.#state, progress);
  }

  /** Returns whether the link to `peer` is up. */
  isAlive(peer: BrokerId): boolean {
    return this.#state.alive.has(peer);
  }

  /** Deadline for the next call to `tick`, on the caller's clock. Infinity if no timer is set. */
  get deadlineMs(): number {
    const { leadership } = this.#state;
    return leadership === undefined
      ? this.#state.electionDeadlineMs
      : leaderDeadlineMs(this.#state, leadership);
  }

  /** Processes a message from another replica. */
  step(nowMs: number, message: Message): void {
    step(this.#state, nowMs, message);
  }

  /** Runs expired timers. Call at or after `deadlineMs`. Earlier calls have no effect. */
  tick(nowMs: number): void {
    tick(this.#state, nowMs);
  }

  /** Appends an entry if this replica is the leader. */
  propose(kind: EntryKind, payload: Uint8Array): ProposeResult {
    return propose(this.#state, kind, payload);
  }

  /** Proposes a membership change if this replica is the leader. changes.ts describes the rules. */
  proposeMembership(next: Membership): ChangeResult {
    return proposeMembership(this.#state, next);
  }

  /**
   * Replaces the entries up to `index` with a snapshot, which the next `Ready` persists. The entries must be
   * committed, applied and durable. `data` is the state machine's state at `index` or later.
   */
  compact(index: LogIndex, data: Uint8Array): void {
    const { snapshotBytesMax } = this.#state.config.tuning;
    invariant(data.length <= snapshotBytesMax, 'a snapshot must not exceed snapshotBytesMax', {
      bytes: data.length,
    });
    this.#state.log.compact(index, data);
  }

  /** Requests a linearizable read (ReadIndex). A later `Ready` confirms or rejects the read. */
  requestRead(): ReadResult {
    return requestRead(this.#state);
  }

  /** Starts the replica. `alive` lists the peers whose links are up. Call once, before any other method. */
  start(nowMs: number, alive: Iterable<BrokerId> = []): void {
    startReplica(this.#state, nowMs, alive);
  }

  /**
   * Starts an election immediately. Has no effect if an election is in progress, a leader is known, or no quorum is
   * reachable.
   */
  campaign(nowMs: number): void {
    const state = this.#state;
    if (state.role !== 'follower' || state.leader !== undefined) return;
    if (!mayCampaign(state) || !canReachQuorum(state)) return;
    startPreVote(state, nowMs);
  }

  /** Starts a leadership transfer to `target`, or to the best follower if `target` is undefined. */
  transferLeadership(
    nowMs: number,
    target: BrokerId | undefined,
    maxBlockMs: number,
    cause: TransferCause,
  ): TransferResult {
    return startTransfer(this.#state, nowMs, target, maxBlockMs, cause);
  }

  /** Handles a transfer target's rejection of TimeoutNow. See transfer.ts. */
  transferRejected(target: BrokerId, term: Term, isLeaving: boolean): void {
    transferRejected(this.#state, target, term, isLeaving);
  }

  /** Reports that the link to `peer` is up. Messages sent earlier may have been lost. */
  peerUp(nowMs: number, peer: BrokerId): void {
    linkUp(this.#state, nowMs, peer);
  }

  /** Reports that the connection to `peer` was re-established. Messages sent earlier may have been lost. */
  peerReconnected(nowMs: number, peer: BrokerId): void {
    linkReconnected(this.#state, nowMs, peer);
  }

  /** Reports that `peer` is suspected to have failed or to be unreachable. */
  peerDown(nowMs: number, peer: BrokerId): void {
    linkDown(this.#state, nowMs, peer);
  }

  /** Reports that a vote request from this replica failed and will get no response. */
  voteRequestFailed(nowMs: number, request: VoteRequest): void {
    onVoteRequestFailed(this.#state, nowMs, request);
  }

  /**
   * Reports that `peer` may have a new data directory. The replication progress recorded for `peer` is then invalid
   * (B12).
   */
  peerReplaced(peer: BrokerId): void {
    resetProgress(this.#state, peer);
  }

  /**
   * Reports a leader announcement for `term`. Followers need the announcement to discover an initial leader, which
   * sends no AppendEntries requests while its log is empty.
   */
  leaderAnnounced(nowMs: number, leader: BrokerId, term: Term): void {
    followInitialLeader(this.#state, nowMs, leader, term);
  }

  /** Reports that the leader of `term` has stepped down, although its broker is still running (B26). */
  leaderResigned(nowMs: number, leader: BrokerId, term: Term): void {
    if (leader !== this.#state.config.id) endLeadership(this.#state, nowMs, leader, term);
  }

  /** Stops leading or campaigning, for example because the disk has stalled. */
  stepDown(nowMs: number, cause: ResignationCause): void {
    if (this.#state.role !== 'follower') resign(this.#state, nowMs, cause);
  }

  /** Reports that the writes of all `Ready` batches up to `sequence` are durable. */
  persisted(nowMs: number, sequence: number): void {
    const state = this.#state;
    invariant(
      sequence <= state.writeSequence,
      'a write was reported as durable before it was submitted to storage',
      {
        sequence,
      },
    );
    if (sequence <= state.persistedSequence) return;
    state.persistedSequence = sequence;
    state.log.persisted(sequence);
    countOwnVote(state, nowMs);
    advanceCommit(state, nowMs);
  }

  /** Returns and clears the pending writes, messages and read results. See ready.ts. */
  ready(nowMs: number): Ready {
    advanceReads(this.#state);
    fillAppends(this.#state, nowMs);
    return takeReady(this.#state);
  }
}
