/** Raft messages exchanged by the replicas of a group. proto/bellwether/raft/v1 defines their wire format. */

import type { Membership } from './membership.js';
import type { BrokerId, Entry, LogIndex, Term } from './types.js';

interface Addressed {
  readonly from: BrokerId;
  readonly to: BrokerId;
  /** The sender's current term, except in a pre-vote request (see `VoteRequest.preVote`). */
  readonly term: Term;
}

/**
 * The sender's commit index, included in vote messages. If the receiver has the same entry at that index, the
 * receiver advances its own commit index. A restarted replica may not know that a membership change was committed.
 * Without this field, that replica could wait forever for votes from the old voters (raft-rs,
 * "maybe_commit_by_vote").
 */
export interface CommitClaim {
  readonly commitIndex: LogIndex;
  /** Term of the entry at `commitIndex`. */
  readonly commitTerm: Term;
}

/** Requests a vote (Raft section 5.2) or a pre-vote (Ongaro's thesis, section 9.6). */
export interface VoteRequest extends Addressed, CommitClaim {
  readonly kind: 'voteRequest';
  /** Whether this is a pre-vote. If so, `term` is the candidate's current term plus one. */
  readonly preVote: boolean;
  /** Whether the leader requested this campaign. If so, voters ignore leader stickiness. */
  readonly leadershipTransfer: boolean;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
}

/** The response to a `VoteRequest`. Sent only after the vote is durable. */
export interface VoteReply extends Addressed, CommitClaim {
  readonly kind: 'voteReply';
  readonly preVote: boolean;
  /** Term of the request, used to discard responses from an earlier campaign. */
  readonly requestedTerm: Term;
  readonly granted: boolean;
}

/** Raft's AppendEntries request (section 5.3). An append without entries still carries the commit index. */
export interface Append extends Addressed {
  readonly kind: 'append';
  readonly prevLogIndex: LogIndex;
  readonly prevLogTerm: Term;
  /** The leader's commit index (inclusive). */
  readonly leaderCommit: LogIndex;
  /** Consecutive entries starting at `prevLogIndex` + 1. */
  readonly entries: readonly Entry[];
  /**
   * The latest ReadIndex (linearizable read) round that the leader started in `term`, or 0 if there is none. See
   * reads.ts.
   */
  readonly readRound: number;
}

/** The response to an `Append`. The follower sends the response only after persisting the reported state. */
export type AppendReply = AppendAccepted | AppendRejected;

interface AppendReplyBase extends Addressed {
  readonly kind: 'appendReply';
  /** The ReadIndex round from the request, or 0 if the request had an earlier term than `term`. */
  readonly readRound: number;
}

export interface AppendAccepted extends AppendReplyBase {
  readonly accepted: true;
  /** The match index. The follower's log is durable and matches the leader's log up to this index. */
  readonly matchIndex: LogIndex;
  /** The follower's commit index. */
  readonly commitIndex: LogIndex;
}

export interface AppendRejected extends AppendReplyBase {
  readonly accepted: false;
  /** The `prevLogIndex` of the rejected request. */
  readonly rejectedIndex: LogIndex;
  /** The log index that the leader should probe next. `hintTerm` is the follower's term at that index. */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

/** Reason for a leadership transfer. The reason is opaque to Raft and is forwarded to the new leader. */
export type TransferCause = 'REQUESTED' | 'SHUTDOWN' | 'BALANCED' | 'REASSIGNED' | 'DISK_FULL';

/** Tells a caught-up follower to start an election immediately (Ongaro's thesis, section 3.10). */
export interface TimeoutNow extends Addressed {
  readonly kind: 'timeoutNow';
  readonly cause: TransferCause;
  /** How long the leader had been blocking writes when it sent this message, measured on the leader's clock. */
  readonly blockedMs: number;
}

/** Identifies a snapshot. Two snapshots have the same data only if all three fields match. */
interface SnapshotIdentity {
  /** Index of the last entry that the snapshot covers. `snapshotTerm` is the term of that entry. */
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  /** CRC-32C of the complete snapshot data. */
  readonly checksum: number;
}

/**
 * One chunk of a snapshot (Raft section 7). The leader sends a snapshot when a follower needs entries that were
 * compacted. The first chunk is empty and asks how many bytes the follower already has.
 */
export interface InstallSnapshot extends Addressed, SnapshotIdentity {
  readonly kind: 'installSnapshot';
  /** The membership that was active at `snapshotIndex`. */
  readonly membership: Membership;
  /** Total size of the snapshot data. */
  readonly totalBytes: number;
  /** Byte position of `chunk` within the snapshot data. */
  readonly offset: number;
  readonly chunk: Uint8Array;
}

/**
 * The response to an `InstallSnapshot`. The follower sends the response only after persisting the reported state.
 */
export interface SnapshotReply extends Addressed, SnapshotIdentity {
  readonly kind: 'snapshotReply';
  /** Number of contiguous snapshot bytes that the follower has received. */
  readonly receivedBytes: number;
  /**
   * Whether the follower's durable log matches the leader's log up to `snapshotIndex`. True if the follower
   * installed the snapshot or already had the entries.
   */
  readonly installed: boolean;
}

/** A replication request from a leader. */
export type Replication = Append | InstallSnapshot;

/** A follower's response to a replication request. */
export type ReplicationReply = AppendReply | SnapshotReply;

export type Message = VoteRequest | VoteReply | Replication | ReplicationReply | TimeoutNow;
