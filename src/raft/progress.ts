/**
 * The leader's replication progress and flow control for one follower.
 *
 * A follower is in one of three states:
 * - `probe`: the match index is unknown, so the leader sends one append at a time.
 * - `replicate`: the match index is known, so the leader pipelines appends up to the in-flight limits.
 * - `snapshot`: the follower needs compacted entries, so the leader sends one snapshot chunk at a time.
 *
 * Invariant: match < next (I16).
 */

import { crc32c } from '../base/crc32c.js';
import { invariant } from '../base/invariant.js';
import type { Snapshot } from './log.js';
import type { SnapshotReply } from './messages.js';
import { asLogIndex, type LogIndex } from './types.js';

export interface Window {
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
}

interface Inflight {
  readonly last: LogIndex;
  readonly bytes: number;
}

/**
 * A snapshot transfer in progress. The transfer keeps sending the same snapshot even if the leader takes a newer
 * snapshot.
 */
interface SnapshotTransfer {
  readonly snapshot: Snapshot;
  readonly checksum: number;
  /** Byte position of the next chunk. Undefined until the follower reports how many bytes it has received. */
  nextByte: number | undefined;
}

export class Progress {
  state: 'probe' | 'replicate' | 'snapshot';
  /** The match index. The follower's log is durable and matches the leader's log up to this index. */
  match = asLogIndex(0);
  /** Next index: the first entry of the next append. */
  next: LogIndex;
  /**
   * The highest commit index that the follower has acknowledged. `commitSent` is the last commit index sent to the
   * follower.
   */
  commitConfirmed = asLogIndex(0);
  commitSent = asLogIndex(0);
  /**
   * The latest ReadIndex round sent to the follower. `readRoundAcked` is the latest round that the follower
   * acknowledged (reads.ts).
   */
  readRoundSent = 0;
  readRoundAcked = 0;
  /** Whether a probe or a snapshot chunk is in flight. */
  probing = false;
  /** The snapshot transfer. Set only in the `snapshot` state. */
  sending: SnapshotTransfer | undefined;
  /**
   * Start time of the retransmission timer. Set by the first unacknowledged request and reset by each response.
   * Undefined if no request is outstanding.
   */
  waitingSinceMs: number | undefined;
  #inflight: Inflight[] = [];
  #inflightBytes = 0;
  /** Payload bytes of the probe or snapshot chunk in flight. */
  #probeBytes = 0;
  /** Whether the follower has been silent with entries in flight, so that the leader must check for a loss. */
  isCheckDue = false;

  /** @param state Pass `replicate` if the follower's log is known to be empty. */
  constructor(next: LogIndex, state: 'probe' | 'replicate' = 'probe') {
    this.next = next;
    this.state = state;
  }

  /** Returns whether flow control allows another append. */
  isOpen(window: Window): boolean {
    if (this.state !== 'replicate') return !this.probing;
    return (
      this.#inflight.length < window.inflightMessagesMax && this.#inflightBytes < window.inflightBytesMax
    );
  }

  /** Records that an append with entries up to `last` was sent. */
  sent(nowMs: number, last: LogIndex, bytes: number, commit: LogIndex): void {
    this.waitingSinceMs ??= nowMs;
    this.commitSent = commit;
    if (this.state === 'probe') {
      this.probing = true;
      this.#probeBytes += bytes;
      return;
    }
    invariant(last >= this.next - 1, 'log entries must be sent to a follower in index order', {
      last,
      next: this.next,
    });
    if (last < this.next) return;
    this.#inflight.push({ last, bytes });
    this.#inflightBytes += bytes;
    this.next = asLogIndex(last + 1);
  }

  /** Payload bytes that have been sent and not yet acknowledged. */
  get inflightBytes(): number {
    return this.#inflightBytes + this.#probeBytes;
  }

  /** Handles a follower that has not responded in time. Entries in flight may only be queued, so they are not resent. */
  timedOut(nowMs: number): void {
    if (this.state === 'snapshot' || this.inflightBytes === 0) {
      this.toProbe();
      return;
    }
    this.isCheckDue = true;
    this.waitingSinceMs = nowMs;
  }

  /** Pauses replication until the next retransmission, because the next entry is temporarily unreadable. */
  stalled(nowMs: number): void {
    this.toProbe();
    this.probing = true;
    this.waitingSinceMs = nowMs;
  }

  /**
   * Records the ReadIndex round number that was sent in an append request. The caller must record the request
   * separately with `sent`.
   */
  sentRound(readRound: number): void {
    this.readRoundSent = readRound;
  }

  /**
   * Records that the follower acknowledged a ReadIndex round in the leader's term. Ignores a round that was not
   * recorded as sent. Such an acknowledgement can arrive after the follower is removed and added again.
   */
  ackedRound(readRound: number): void {
    if (readRound > this.readRoundSent) return;
    if (readRound > this.readRoundAcked) this.readRoundAcked = readRound;
  }

  /** Handles a successful append response. Returns whether the match index advanced. */
  accepted(
    nowMs: number,
    match: LogIndex,
    commit: LogIndex,
    lastIndex: LogIndex,
    commitIndex: LogIndex,
  ): boolean {
    if (commit > this.commitConfirmed) this.commitConfirmed = commit;
    const moved = match > this.match;
    if (moved) this.match = match;
    if (this.state === 'probe' || this.match >= (this.sending?.snapshot.index ?? Infinity))
      this.#toReplicate();
    if (this.next <= this.match) this.next = asLogIndex(this.match + 1);
    let done = 0;
    for (const inflight of this.#inflight) {
      if (inflight.last > match) break;
      this.#inflightBytes -= inflight.bytes;
      done += 1;
    }
    if (done > 0) this.#inflight = this.#inflight.slice(done);
    invariant(this.#inflightBytes >= 0, 'the in-flight byte count must not be negative');
    const settled =
      this.match >= lastIndex &&
      this.commitConfirmed >= commitIndex &&
      this.readRoundAcked >= this.readRoundSent;
    this.waitingSinceMs = settled ? undefined : nowMs;
    return moved;
  }

  /**
   * Handles a rejected append by moving the next index back to `next`. Returns false and changes nothing if the
   * rejection is stale (etcd/raft, `MaybeDecrTo`).
   *
   * If the follower rejects a probe at the match index, the match index is reset. Such a rejection means that the
   * replica was deleted and recreated, which can happen to a learner. If the rejection was only a delayed message,
   * the reset costs one extra probe.
   */
  rejected(nowMs: number, rejectedIndex: LogIndex, next: LogIndex): boolean {
    if (rejectedIndex < this.match || this.state === 'snapshot') return false;
    if (this.state === 'probe' ? rejectedIndex !== this.next - 1 : rejectedIndex === this.match) return false;
    if (rejectedIndex === this.match) this.match = asLogIndex(0);
    this.toProbe();
    this.next = asLogIndex(Math.max(this.match + 1, Math.min(next, rejectedIndex)));
    this.waitingSinceMs = nowMs;
    return true;
  }

  /** Starts a snapshot transfer. */
  toSnapshot(snapshot: Snapshot): void {
    invariant(
      snapshot.index > this.match,
      "the snapshot index must be greater than the follower's match index",
      {
        match: this.match,
      },
    );
    this.toProbe();
    this.state = 'snapshot';
    this.sending = { snapshot, checksum: crc32c(snapshot.data), nextByte: undefined };
  }

  /** Records that a snapshot chunk was sent. */
  sentChunk(nowMs: number, bytes = 0): void {
    this.#probeBytes = bytes;
    this.waitingSinceMs ??= nowMs;
    this.probing = true;
  }

  /** Records how many snapshot bytes the follower has received. Ignores responses for other snapshots. */
  receivedBytes(nowMs: number, { snapshotIndex, checksum, receivedBytes }: SnapshotReply): void {
    const { sending } = this;
    if (sending?.snapshot.index !== snapshotIndex || sending.checksum !== checksum) return;
    // A second response for the same position would send the chunk in flight again.
    if (this.#probeBytes > 0 && receivedBytes > 0 && receivedBytes === sending.nextByte) return;
    this.#probeBytes = 0;
    sending.nextByte = Math.min(receivedBytes, sending.snapshot.data.length);
    this.probing = false;
    this.waitingSinceMs = nowMs;
  }

  /** Records that the follower has installed a snapshot up to `index`, or already had those entries. */
  installed(index: LogIndex): void {
    if (index > this.commitConfirmed) this.commitConfirmed = index;
    if (index > this.match) this.match = index;
    if (this.match >= (this.sending?.snapshot.index ?? 0) && this.state !== 'replicate') {
      // Keep the retransmission timer in the `probe` state, because a probe may still be in flight.
      if (this.state === 'snapshot') this.waitingSinceMs = undefined;
      this.#toReplicate();
    }
    if (this.next <= this.match) this.next = asLogIndex(this.match + 1);
  }

  #toReplicate(): void {
    this.state = 'replicate';
    this.sending = undefined;
    this.#probeBytes = 0;
    this.probing = false;
    this.next = asLogIndex(this.match + 1);
  }

  /**
   * Enters the `probe` state and clears the in-flight requests after a lost link or a timeout. A follower that is
   * already in the `probe` state keeps its next index. Its match index is unknown, so restarting from the match
   * index would resend the whole log.
   */
  toProbe(): void {
    if (this.state !== 'probe') this.next = asLogIndex(this.match + 1);
    this.state = 'probe';
    this.sending = undefined;
    this.probing = false;
    this.commitSent = asLogIndex(0);
    this.waitingSinceMs = undefined;
    this.#inflight = [];
    this.#inflightBytes = 0;
    this.#probeBytes = 0;
    this.isCheckDue = false;
  }
}
