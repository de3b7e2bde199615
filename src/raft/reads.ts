/**
 * Linearizable reads with ReadIndex (Ongaro's thesis, section 6.4).
 *
 * Before serving a read locally, a leader must confirm that it was still the leader when the read arrived. The
 * leader piggybacks a round number on its AppendEntries requests. An acknowledgement of that round in the leader's
 * term proves that the voter had not moved to a later term when the round started. If a quorum acknowledges the
 * round, no later leader committed anything before the round started. The following rules make this safe:
 * - A new leader's commit index can lag behind writes acknowledged in earlier terms. No round starts until the
 *   leader has committed an entry in its own term (B28).
 * - Round numbers increase within a term, every message carries its term, and a leader never resumes a term after a
 *   restart. A (term, round) pair is therefore unique, and a delayed response cannot confirm a later read (B29). A
 *   follower that rejects an append from an earlier term acknowledges no round.
 * - A read joins only a round that starts after the read arrived. One round confirms all reads that are waiting
 *   when the round starts.
 * - Followers acknowledge rounds in normal AppendEntries responses. These responses are sent in order, after
 *   pending writes are durable. A round does not need durability, but using the same path keeps the responses
 *   ordered and their log positions accurate.
 */

import { highestOfQuorum } from './quorum.js';
import { canReachQuorum, type Leadership, type RaftState, type ReadId, votersOf } from './state.js';

/** Reason for rejecting a read. The read was not queued. */
export type ReadRejection = 'notLeader' | 'notEnoughReplicas' | 'tooManyReads';

export type ReadResult =
  | { readonly ok: true; readonly id: ReadId }
  | { readonly ok: false; readonly reason: ReadRejection };

/** Queues a linearizable read. A later `Ready` lists it in `confirmedReads` or `rejectedReads`. */
export function requestRead(state: RaftState): ReadResult {
  const { leadership } = state;
  if (leadership === undefined) return { ok: false, reason: 'notLeader' };
  if (!canReachQuorum(state)) return { ok: false, reason: 'notEnoughReplicas' };
  const { reads } = leadership;
  if (reads.waiting >= state.config.tuning.waitingReadsMax) return { ok: false, reason: 'tooManyReads' };
  state.readSequence += 1;
  reads.queued.push(state.readSequence);
  reads.waiting += 1;
  return { ok: true, id: state.readSequence };
}

/** Starts a ReadIndex round for newly queued reads, and confirms the rounds that a quorum has acknowledged. */
export function advanceReads(state: RaftState): void {
  const { leadership, log } = state;
  if (leadership === undefined) return;
  const { progress, reads, termStart } = leadership;
  if (reads.queued.length > 0 && log.commitIndex >= termStart) {
    reads.lastRound += 1;
    reads.rounds.push({ round: reads.lastRound, index: log.commitIndex, ids: reads.queued });
    reads.queued = [];
  }
  if (reads.rounds.length === 0) return;
  const acked = votersOf(state).map((voter) =>
    voter === state.config.id ? reads.lastRound : (progress.get(voter)?.readRoundAcked ?? 0),
  );
  const confirmed = highestOfQuorum(acked);
  let done = 0;
  for (const { round, index, ids } of reads.rounds) {
    if (round > confirmed) break;
    for (const id of ids) state.confirmedReads.push({ id, index });
    reads.waiting -= ids.length;
    done += 1;
  }
  reads.rounds.splice(0, done);
}

/**
 * Returns the number of the latest unconfirmed ReadIndex round, or 0 if all rounds are confirmed. The leader must
 * send this number to its live followers.
 */
export function openRound({ reads }: Leadership): number {
  return reads.rounds.at(-1)?.round ?? 0;
}
