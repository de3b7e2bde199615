/** The SDK's public types of committed offsets. */
import type { CallOptions, CommittedOffset, PartitionRef } from './types-base.js';

/** What a partition has stored of a consumer group. */
export interface StoredOffset extends CommittedOffset {
  /** That the last commit gave; undefined for a group that counts none. */
  readonly generation: number | undefined;
  /** When the leader took the commit, by its clock, in milliseconds since the Unix epoch. */
  readonly committedAtMs: number;
}

/**
 * What the members of a consumer group are at, in Kafka's words: there are none; they join; they are told what each of them has; they
 * read. Another text is of a later release.
 */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | (string & {});

/** What a consumer group has in all partitions. */
export interface GroupSummary {
  readonly group: string;
  readonly state: GroupState;
  readonly memberCount: number;
  /** Partitions of which it has committed an offset. */
  readonly partitionCount: number;
  /** Committed records that it has not read yet; deleted ones do not count. */
  readonly lag: number;
  /** When the last commit was taken, in milliseconds since the Unix epoch; 0 without one. */
  readonly committedAtMs: number;
}

/** A consumer group, its members, and what it has committed. */
export interface GroupDescription {
  readonly group: string;
  readonly state: GroupState;
  /** Those that share topics out among themselves; a consumer that names its partitions is none. */
  readonly members: readonly GroupMember[];
  readonly offsets: readonly StoredOffset[];
}

export interface GroupMember {
  readonly memberId: string;
  /** Of a static member of Kafka's protocol. */
  readonly instanceId: string | undefined;
  /** What the client calls itself. */
  readonly clientId: string | undefined;
  /** Address from which it is connected. */
  readonly host: string;
  /** What it reads; nothing while that is shared out anew. */
  readonly partitions: readonly PartitionRef[];
}

export interface CommitOptions extends CallOptions {
  /**
   * Generation of the member that commits, from 0 to 2^31 - 1. A partition refuses one that is lower than what it
   * has stored, so that a member that was replaced cannot set the offset back. Undefined for a group that counts
   * none: refused once any is stored.
   */
  readonly generation?: number | undefined;
  /**
   * Take the generation for this member alone: it must be higher than the stored one, so of two members that claim
   * the same one wins. Not sent again when in doubt: the second time it would be refused by itself. Default false.
   */
  readonly claim?: boolean | undefined;
}

export interface DeleteGroupOptions extends CallOptions {
  /** Only what the group has committed in this topic; in all of them where it is left out. */
  readonly topic?: string | undefined;
}
