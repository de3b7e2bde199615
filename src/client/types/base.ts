/** Basic public SDK types that the other type modules share. */

/** Options that every client call accepts. */
export interface CallOptions {
  /** Timeout for this call in milliseconds, including retries. Defaults to the client's `timeoutMs`. */
  readonly timeoutMs?: number;
}

/** Identifies a partition by topic name and partition number. */
export interface PartitionRef {
  /** Topic name. */
  readonly topic: string;
  /** Partition number, starting at 0. */
  readonly partition: number;
}

/** Leader and replicas of one partition. */
export interface PartitionInfo {
  /** Partition number, starting at 0. */
  readonly partition: number;
  /** ID of the leader. Undefined if no leader is known. */
  readonly leader: string | undefined;
  /** Term (leader epoch) of the leader, or 0 if no leader is known. */
  readonly term: number;
  /** IDs of the brokers that have a replica, with the preferred leader first. */
  readonly replicas: readonly string[];
  /** IDs of the in-sync replicas, including the leader. */
  readonly inSyncReplicas: readonly string[];
  /** IDs of the replicas that the responding broker considers to be down. */
  readonly offlineReplicas: readonly string[];
}

/** Metadata of a topic and its partitions. */
export interface TopicInfo {
  /** Topic name. */
  readonly topic: string;
  /**
   * Topic ID, a UUID. A topic that is deleted and recreated gets a new ID. Empty if the broker runs version 0.1.0.
   */
  readonly topicId: string;
  /** Metadata of each partition. */
  readonly partitions: readonly PartitionInfo[];
}

/** A consumer group's offset for one partition. */
export interface CommittedOffset extends PartitionRef {
  /** Offset of the next record that the consumer group will read. */
  readonly offset: number;
}
