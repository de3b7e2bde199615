/** Public SDK types for consumer groups and committed offsets. */
import type { CallOptions, CommittedOffset, PartitionRef } from './base.js';

/** A consumer group's committed offset for one partition, as stored by the broker. */
export interface StoredOffset extends CommittedOffset {
  /** Generation of the last commit. Undefined if the group does not use generations. */
  readonly generation: number | undefined;
  /** Time at which the leader accepted the commit, in milliseconds since the Unix epoch on the leader's clock. */
  readonly committedAtMs: number;
}

/**
 * State of a consumer group, with the same names as in Kafka. Newer brokers can report other values.
 * - `Empty`: the group has no members.
 * - `PreparingRebalance`: members are joining.
 * - `CompletingRebalance`: members are receiving their assignments.
 * - `Stable`: members are consuming.
 */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | (string & {});

/** Summary of a consumer group across all partitions. */
export interface GroupSummary {
  /** Name of the consumer group. */
  readonly group: string;
  /** Current state of the group. */
  readonly state: GroupState;
  /** Number of members in the group. */
  readonly memberCount: number;
  /** Number of partitions for which the group has a committed offset. */
  readonly partitionCount: number;
  /** Total consumer lag in records. Records that have been deleted are not counted. */
  readonly lag: number;
  /** Time of the group's last commit, in milliseconds since the Unix epoch, or 0 if it has never committed. */
  readonly committedAtMs: number;
}

/** State, members and committed offsets of a consumer group. */
export interface GroupDescription {
  /** Name of the consumer group. */
  readonly group: string;
  /** Current state of the group. */
  readonly state: GroupState;
  /** Members that have subscribed to topics. Consumers with manual partition assignment are not members. */
  readonly members: readonly GroupMember[];
  /** Committed offsets of the group. */
  readonly offsets: readonly StoredOffset[];
}

/** A member of a consumer group. */
export interface GroupMember {
  /** Member ID assigned by the group coordinator. */
  readonly memberId: string;
  /**
   * Instance ID of a Kafka client that uses static membership (`group.instance.id`). Undefined for other members.
   */
  readonly instanceId: string | undefined;
  /** Client ID of the member. Undefined if the client did not send one. */
  readonly clientId: string | undefined;
  /** Address from which the member is connected. */
  readonly host: string;
  /** Partitions assigned to the member. Empty during a rebalance. */
  readonly partitions: readonly PartitionRef[];
}

/** Options for `client.commitOffsets`. */
export interface CommitOptions extends CallOptions {
  /**
   * Generation of the committing consumer, from 0 to 2^31 - 1. A partition rejects a generation that is lower than
   * the stored one, so a replaced consumer cannot rewind the offset. Omit it if the group does not use generations.
   * A partition that has stored a generation rejects commits without one.
   */
  readonly generation?: number | undefined;
  /**
   * Whether to claim `generation` exclusively. The generation must then be higher than the stored one, so only one
   * of two consumers that claim the same generation succeeds. A claim with an unknown outcome is not retried,
   * because a successful first attempt would fence the retry. Defaults to false.
   */
  readonly claim?: boolean | undefined;
}

/** Options for `Admin.deleteGroup`. */
export interface DeleteGroupOptions extends CallOptions {
  /** Topic whose committed offsets to delete. Defaults to all topics. */
  readonly topic?: string | undefined;
}
