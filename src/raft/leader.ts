/** Leader logic: starting a term, replicating and committing entries, and CheckQuorum. */

import { invariant } from '../base/invariant.js';
import type { AppendReply } from './messages.js';
import { Progress } from './progress.js';
import { committedIndex } from './quorum.js';
import { openRound } from './reads.js';
import { resign } from './resign.js';
import { sendChunk } from './snapshot.js';
import {
  becomeFollower,
  canReachQuorum,
  isVoter,
  type Leadership,
  type RaftState,
  votersOf,
} from './state.js';
import { advanceTransfer, expireTransfer } from './transfer.js';
import {
  asLogIndex,
  type BrokerId,
  type Entry,
  ENTRY_KIND,
  type EntryKind,
  type LogIndex,
  type Term,
} from './types.js';
import type { SendPermit } from './config.js';

const EMPTY = new Uint8Array(0);
const UNLIMITED: SendPermit = { bytesMax: Infinity };
const NOTHING = asLogIndex(0);

/** Reason for rejecting a proposal. No entry was appended. */
export type ProposeRejection =
  | 'notLeader'
  | 'transferring'
  | 'notEnoughReplicas'
  | 'uncommittedBytesExceeded';

export type ProposeResult =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | { readonly ok: false; readonly reason: ProposeRejection };

/**
 * Becomes the leader of the current term and appends a no-op entry (Raft section 8). An initial leader skips the
 * no-op in term 1, because all logs are empty and nothing can have been committed.
 */
export function becomeLeader(state: RaftState, nowMs: number): void {
  invariant(state.role === 'candidate', 'only a candidate may become leader', { role: state.role });
  const opensLog = state.config.initialLeader !== undefined && state.term === 1;
  const next = asLogIndex(state.log.lastIndex + 1);
  const progress = new Map<BrokerId, Progress>();
  const { voters, learners } = state.log.membership;
  for (const member of [...voters, ...learners]) {
    if (member !== state.config.id)
      progress.set(member, new Progress(next, opensLog ? 'replicate' : 'probe'));
  }
  state.role = 'leader';
  state.leader = state.config.id;
  state.campaign = undefined;
  state.failedCampaigns = 0;
  state.electionDeadlineMs = Infinity;
  state.leadership = {
    sinceMs: nowMs,
    progress,
    termStart: opensLog ? NOTHING : next,
    uncommitted: [],
    uncommittedBytes: 0,
    checkQuorumDeadlineMs: Infinity,
    commitDueMs: Infinity,
    transfer: undefined,
    leaving: new Set(),
    reads: { queued: [], rounds: [], waiting: 0, lastRound: 0 },
  };
  watchQuorum(state, nowMs);
  if (!opensLog) state.log.append({ index: next, term: state.term, kind: ENTRY_KIND.NOOP, payload: EMPTY });
}

/**
 * Appends one entry to the leader's log. The entry is replicated and persisted as part of the next `Ready` batch.
 */
export function propose(state: RaftState, kind: EntryKind, payload: Uint8Array): ProposeResult {
  const { leadership } = state;
  if (leadership === undefined) return { ok: false, reason: 'notLeader' };
  if (leadership.transfer?.blocked === true) return { ok: false, reason: 'transferring' };
  if (!canReachQuorum(state)) return { ok: false, reason: 'notEnoughReplicas' };
  const bytes = leadership.uncommittedBytes + payload.length;
  if (leadership.uncommitted.length > 0 && bytes > state.config.tuning.uncommittedBytesMax) {
    return { ok: false, reason: 'uncommittedBytesExceeded' };
  }
  const index = asLogIndex(state.log.lastIndex + 1);
  state.log.append({ index, term: state.term, kind, payload });
  leadership.uncommitted.push({ index, bytes: payload.length });
  leadership.uncommittedBytes = bytes;
  return { ok: true, index, term: state.term };
}

export function onAppendReply(state: RaftState, nowMs: number, reply: AppendReply): void {
  if (reply.term > state.term) {
    becomeFollower(state, nowMs, reply.term, undefined);
    return;
  }
  const { leadership } = state;
  const progress = leadership?.progress.get(reply.from);
  if (leadership === undefined || progress === undefined || reply.term < state.term) return;
  progress.ackedRound(reply.readRound);
  if (reply.accepted) {
    invariant(
      reply.matchIndex <= state.log.lastIndex,
      "a follower's match index must not exceed the leader's last log index (I16)",
      {
        match: reply.matchIndex,
        last: state.log.lastIndex,
      },
    );
    progress.accepted(nowMs, reply.matchIndex, reply.commitIndex, state.log.lastIndex, state.log.commitIndex);
    advanceCommit(state, nowMs);
    advanceTransfer(state, nowMs);
    return;
  }
  const hint = state.log.findConflictByTerm(reply.hintIndex, reply.hintTerm);
  progress.rejected(nowMs, reply.rejectedIndex, asLogIndex(hint + 1));
}

/**
 * Advances the commit index to the highest current-term entry that is durable on a quorum (Raft section 5.4.2,
 * figure 8; I5, I6). The leader's own entries count toward the quorum only after they are fsynced.
 */
export function advanceCommit(state: RaftState, nowMs: number): void {
  const { leadership, log } = state;
  if (leadership === undefined) return;
  const { id } = state.config;
  const matched = votersOf(state).map((voter) =>
    voter === id ? log.durableIndex : (leadership.progress.get(voter)?.match ?? NOTHING),
  );
  const index = committedIndex(matched);
  const { membershipIndex } = log;
  if (log.termAt(index) !== state.term || !log.commitTo(index)) return;
  if (state.config.persistCommit) state.hardStateDirty = true;
  release(leadership, index);
  if (log.membershipIndex !== membershipIndex) applyMembership(state, nowMs);
}

/** Subtracts committed entries from the uncommitted byte count. */
function release(leadership: Leadership, index: LogIndex): void {
  let done = 0;
  for (const entry of leadership.uncommitted) {
    if (entry.index > index) break;
    leadership.uncommittedBytes -= entry.bytes;
    done += 1;
  }
  leadership.uncommitted.splice(0, done);
}

/**
 * Updates the leader's state after a membership change is committed. The leader steps down if it is no longer a
 * voter.
 */
function applyMembership(state: RaftState, nowMs: number): void {
  const { leadership, log } = state;
  if (!isVoter(state)) {
    resign(state, nowMs, 'REASSIGNED');
    return;
  }
  if (leadership === undefined) return;
  const { voters, learners } = log.membership;
  const others = [...voters, ...learners].filter((id) => id !== state.config.id);
  for (const id of leadership.progress.keys()) if (!others.includes(id)) leadership.progress.delete(id);
  for (const id of others) {
    if (leadership.progress.has(id)) continue;
    leadership.progress.set(id, new Progress(asLogIndex(log.lastIndex + 1)));
  }
  watchQuorum(state, nowMs);
  expireTransfer(state, nowMs);
  // The new membership may have a smaller quorum, so more entries may now be committed.
  advanceCommit(state, nowMs);
}

/** Sends pending entries or snapshot chunks to each live follower, up to its in-flight limit. */
export function fillAppends(state: RaftState, nowMs: number): void {
  const { leadership, log } = state;
  if (leadership === undefined) return;
  const { persistCommit, tuning } = state.config;
  const piggybackMs = persistCommit ? 0 : tuning.commitPiggybackMs;
  const isCommitDue = piggybackMs === 0 || nowMs >= leadership.commitDueMs;
  let doesCommitWait = false;
  for (const [peer, progress] of leadership.progress) {
    if (!state.alive.has(peer)) continue;
    if (progress.isCheckDue) sendCheck(state, leadership, nowMs, peer, progress);
    let isPermitted = true;
    while (isPermitted && progress.isOpen(tuning) && needsAppend(state, leadership, progress, isCommitDue)) {
      isPermitted = sendNext(state, leadership, nowMs, peer, progress);
    }
    // A follower at its in-flight limit needs no commit index timer, because the follower's next response triggers
    // another send.
    if (isPermitted && progress.commitSent < log.commitIndex && progress.isOpen(tuning))
      doesCommitWait = true;
  }
  leadership.commitDueMs = doesCommitWait ? Math.min(leadership.commitDueMs, nowMs + piggybackMs) : Infinity;
}

/** Resets a follower's progress, discarding its match index. */
export function resetProgress({ leadership, log }: RaftState, follower: BrokerId): void {
  if (leadership?.progress.has(follower) !== true) return;
  leadership.progress.set(follower, new Progress(asLogIndex(log.lastIndex + 1)));
}

/** Handles each connected follower that has not responded within `retransmitMs` (B35). */
export function retransmit(state: RaftState, nowMs: number): void {
  for (const [peer, progress] of state.leadership?.progress ?? []) {
    const dueMs = retransmitDueMs(state, peer, progress);
    if (dueMs <= nowMs) progress.timedOut(nowMs);
  }
}

/**
 * Returns the leader's earliest timer deadline: retransmission, CheckQuorum, commit index propagation or transfer
 * timeout.
 */
export function leaderDeadlineMs(state: RaftState, leadership: Leadership): number {
  const { checkQuorumDeadlineMs, commitDueMs, transfer } = leadership;
  let deadlineMs = Math.min(checkQuorumDeadlineMs, commitDueMs, transfer?.deadlineMs ?? Infinity);
  for (const [peer, progress] of leadership.progress) {
    deadlineMs = Math.min(deadlineMs, retransmitDueMs(state, peer, progress));
  }
  return deadlineMs;
}

/** Starts the CheckQuorum timer if no quorum is reachable. Clears the timer if a quorum is reachable. */
export function watchQuorum(state: RaftState, nowMs: number): void {
  const { leadership } = state;
  if (leadership === undefined) return;
  if (canReachQuorum(state)) leadership.checkQuorumDeadlineMs = Infinity;
  else if (leadership.checkQuorumDeadlineMs === Infinity) {
    leadership.checkQuorumDeadlineMs = nowMs + state.config.tuning.checkQuorumMs;
  }
}

function retransmitDueMs(state: RaftState, peer: BrokerId, progress: Progress): number {
  if (progress.waitingSinceMs === undefined || !state.alive.has(peer)) return Infinity;
  return progress.waitingSinceMs + state.config.tuning.retransmitMs;
}

function needsAppend(
  { log }: RaftState,
  leadership: Leadership,
  progress: Progress,
  isCommitDue: boolean,
): boolean {
  if (progress.state !== 'replicate' || progress.next <= log.lastIndex) return true;
  if (isCommitDue && progress.commitSent < log.commitIndex) return true;
  return progress.readRoundSent < openRound(leadership);
}

/** Sends the follower's next append request or snapshot chunk. Returns false if flow control makes the leader wait. */
function sendNext(
  state: RaftState,
  leadership: Leadership,
  nowMs: number,
  peer: BrokerId,
  progress: Progress,
): boolean {
  const { log, config } = state;
  // The previous entry was compacted, so `prevLogTerm` is unavailable and the follower needs a snapshot.
  const needsSnapshot = progress.next <= log.baseIndex || progress.state === 'snapshot';
  // A probe for committed entries carries none of them, because the follower may reject it.
  const isEmptyProbe =
    progress.state === 'probe' && progress.next <= log.commitIndex && config.flow !== undefined;
  if (!needsSnapshot && (progress.next > log.lastIndex || isEmptyProbe)) {
    sendAppend(state, leadership, nowMs, peer, progress, []);
    return true;
  }
  const permit =
    config.flow === undefined
      ? UNLIMITED
      : config.flow.permit(peer, needsSnapshot ? undefined : progress.next);
  if (permit === undefined) return false;
  const inflightBefore = progress.inflightBytes;
  if (needsSnapshot) sendChunk(state, nowMs, peer, progress);
  else {
    const entries =
      permit.entries ?? log.entries(progress.next, Math.min(permit.bytesMax, config.tuning.appendBytesMax));
    if (entries.length === 0) progress.stalled(nowMs);
    else sendAppend(state, leadership, nowMs, peer, progress, entries);
  }
  config.flow?.sent(peer, Math.max(0, progress.inflightBytes - inflightBefore));
  return true;
}

/**
 * Sends an empty append request after the entries in flight. The follower accepts the request if those entries were only
 * queued, and rejects it if they were lost. Entries are therefore retransmitted only after a loss.
 */
function sendCheck(
  state: RaftState,
  leadership: Leadership,
  nowMs: number,
  peer: BrokerId,
  progress: Progress,
): void {
  progress.isCheckDue = false;
  if (progress.next <= state.log.baseIndex) progress.toProbe();
  else sendAppend(state, leadership, nowMs, peer, progress, []);
}

function sendAppend(
  state: RaftState,
  { reads }: Leadership,
  nowMs: number,
  peer: BrokerId,
  progress: Progress,
  entries: readonly Entry[],
): void {
  const prevLogIndex = asLogIndex(progress.next - 1);
  const prevLogTerm = state.log.termAt(prevLogIndex);
  invariant(
    prevLogTerm !== undefined,
    "the leader's log must contain the entry at the follower's nextIndex - 1",
    {
      prevLogIndex,
    },
  );
  const leaderCommit = state.log.commitIndex;
  state.messages.push({
    kind: 'append',
    from: state.config.id,
    to: peer,
    term: state.term,
    prevLogIndex,
    prevLogTerm,
    leaderCommit,
    entries,
    readRound: reads.lastRound,
  });
  const bytes = entries.reduce((sum, entry) => sum + entry.payload.length, 0);
  progress.sent(nowMs, asLogIndex(prevLogIndex + entries.length), bytes, leaderCommit);
  progress.sentRound(reads.lastRound);
}
