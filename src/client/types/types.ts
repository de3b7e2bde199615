/** Public SDK types for the client, its connection options and its calls. */
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type {
  FailoverFilter,
  FailoverResult,
  LeaderExplanation,
  LeadershipChange,
  PartitionLeader,
  TransferResult,
  WatchLeadershipOptions,
} from './leadership.js';
import type { CallOptions, CommittedOffset, PartitionRef, TopicInfo } from './base.js';
import type {
  BrokerDescription,
  BrokerStopCheck,
  BrokerHealth,
  BrokerInfo,
  ClusterDescription,
  LogSummary,
  Reassignment,
  Replication,
} from './cluster.js';
import type { Consumer, ConsumerOptions, GroupConsumerOptions } from './consumer.js';
import type {
  CommitOptions,
  DeleteGroupOptions,
  GroupDescription,
  GroupSummary,
  StoredOffset,
} from './offsets.js';
import type { Producer, ProducerIdentity, ProducerOptions } from './producer.js';
import type { Acks, ProducerRecord, ReadableRecord } from './records.js';
import type { TopicConfig, TopicConfigChange, TopicConfigEntry, TopicDescription } from './topic-config.js';
import type { UserAdmin } from './users.js';

export type { CallOptions, CommittedOffset, PartitionInfo, PartitionRef, TopicInfo } from './base.js';
export type {
  Acks,
  ConsumedRecord,
  OutgoingHeader,
  OutgoingHeaders,
  Payload,
  ProducerRecord,
  ReadableRecord,
  RecordHeader,
} from './records.js';

/**
 * Paths of the PEM files for TLS. The client reloads the files when they change, without closing existing
 * connections.
 */
export interface TlsOptions {
  /** CA certificate that signed the broker certificates. Defaults to Node's trusted CAs. */
  readonly ca?: string;
  /** Client certificate for mutual TLS. A client without a certificate or token is anonymous. */
  readonly cert?: string;
  /** Private key for `cert`. */
  readonly key?: string;
}

/** Options for `connect`. */
export interface ConnectOptions {
  /** Bootstrap broker addresses, each as HOST:PORT. At least one is required. */
  readonly brokers: readonly string[];
  /** Default timeout for each call in milliseconds, including retries. Defaults to 10000. */
  readonly timeoutMs?: number;
  /** TLS settings. Pass `{}` to enable TLS with Node's trusted CAs. By default, connections are plaintext. */
  readonly tls?: TlsOptions;
  /** Authentication token from `Admin.createToken`. Without TLS, the token is sent in plaintext. */
  readonly token?: string;
  /**
   * Callback that is invoked before each retry, and once when a call has had no response for one second. It can be
   * invoked many times within a few seconds.
   *
   * The callback receives the error and the elapsed time of the call, the stream or the producer's oldest pending
   * batch. The elapsed time excludes expected waits, such as a long poll. The callback runs asynchronously and does
   * not delay the retry. An exception that it throws is uncaught.
   *
   * Without this callback, the client emits a process warning when an operation has been failing for one second, at
   * most once per minute.
   */
  readonly onRetry?: RetryListener;
}

/** Callback type of `ConnectOptions.onRetry`. */
export type RetryListener = (error: BellwetherError, elapsedMs: number) => void;

/** Result of `client.metadata`. */
export interface ClusterMetadata {
  /** Unique ID of the cluster. */
  readonly clusterId: string;
  /** ID of the controller. Undefined if no controller is known. */
  readonly controller: string | undefined;
  /** All brokers in the cluster. */
  readonly brokers: readonly BrokerInfo[];
  /** Metadata of the requested topics. */
  readonly topics: readonly TopicInfo[];
}

/** Options for `client.partitionLeader`. */
export interface PartitionLeaderOptions extends CallOptions {
  /**
   * Whether to make the lookup linearizable. The leader itself then responds after a quorum has confirmed its
   * leadership, and the returned high watermark covers every record acknowledged with acks 'all' before the call.
   * Defaults to false.
   */
  readonly linearizable?: boolean;
}

/** Request for `client.partitionFailover`. */
export interface FailoverRequest extends PartitionRef {
  /**
   * ID of the broker to move leadership away from. If another broker is already the leader, the call returns
   * `ALREADY_MOVED`.
   */
  readonly failedLeader: string;
  /** Expected current term of the partition. If it is set and does not match, the call fails with FENCED_TERM. */
  readonly expectedTerm?: number | undefined;
  /** ID of the broker that should become leader. Defaults to the most suitable in-sync follower. */
  readonly target?: string | undefined;
  /**
   * Maximum time for which the old leader can block writes during the transfer, in milliseconds, from 1 to 10000.
   * Defaults to 1000. If the transfer takes longer, it is aborted.
   */
  readonly maxBlockMs?: number | undefined;
  /** Whether to only validate the request and report the broker that would become leader. Defaults to false. */
  readonly dryRun?: boolean | undefined;
}

/** Options for `client.produce`. */
export interface ProduceOptions extends CallOptions {
  /** Acknowledgment level that the batch must reach before the call resolves. Defaults to 'all'. */
  readonly acks?: Acks;
}

/** Result of `client.produce`. */
export interface ProduceResult {
  /** Partition to which the batch was appended. */
  readonly partition: number;
  /** Offset of the first record, or -1 if `acks` is 0. */
  readonly baseOffset: number;
  /** Term of the leader that appended the batch. */
  readonly term: number;
  /** Number of records in the batch. */
  readonly recordCount: number;
}

/** Options for `client.fetch`. */
export interface FetchOptions extends CallOptions {
  /** Maximum number of records to return, from 1 to 10000. Defaults to 500. */
  readonly maxRecords?: number;
  /**
   * Whether to return the last batch in full, even if that exceeds `maxRecords` by up to 9999 records. The next
   * fetch from `nextOffset` then does not transfer the same batch again. Defaults to false.
   */
  readonly wholeBatches?: boolean;
  /** Soft limit on the response size in bytes before decompression, from 1 byte to 2 MiB. Defaults to 1 MiB. */
  readonly maxBytes?: number;
  /** Maximum time to wait for the first record, in milliseconds (long polling). Defaults to 0. */
  readonly maxWaitMs?: number;
  /**
   * Whether a follower can serve the fetch. A follower returns only committed records but can lag behind the
   * leader. Defaults to false.
   */
  readonly allowFollower?: boolean;
}

/** Result of `client.fetch`. */
export interface FetchResult {
  /** Fetched records, in offset order. */
  readonly records: readonly ReadableRecord[];
  /** High watermark of the partition: the first offset that is not known to be committed. */
  readonly highWatermark: number;
  /** Lowest offset that can be read. */
  readonly logStartOffset: number;
  /** Offset at which to start the next fetch. */
  readonly nextOffset: number;
}

/**
 * Position to look up with `listOffsets`: the log start offset ('earliest'), the high watermark ('latest'), or the
 * first record with a timestamp greater than or equal to `timestampMs`, in milliseconds since the Unix epoch.
 */
export type OffsetPosition = 'earliest' | 'latest' | { readonly timestampMs: number };

/** Result of `client.listOffsets`. */
export interface ListedOffset {
  /**
   * Log start offset for 'earliest', or the high watermark for 'latest'. For a timestamp, the offset of the
   * matching record, or the high watermark if no record matches.
   */
  readonly offset: number;
  /** Timestamp of the record that a timestamp lookup found. Undefined if no committed record is that recent. */
  readonly timestampMs?: number | undefined;
  /** Term of the leader that responded. */
  readonly term: number;
}

/** Summary of one topic, as returned by `Admin.listTopics`. */
export interface TopicSummary {
  /** Topic name. */
  readonly topic: string;
  /** Number of partitions. */
  readonly partitionCount: number;
  /** Number of replicas of each partition. */
  readonly replicationFactor: number;
}

/** Options for `Admin.transferLeadership`. */
export interface TransferOptions extends CallOptions {
  /** ID of the broker that should become leader. Defaults to the most suitable in-sync follower. */
  readonly target?: string | undefined;
  /** Expected current term of the partition. If it is set and does not match, the call fails with FENCED_TERM. */
  readonly expectedTerm?: number | undefined;
  /**
   * Maximum time for which the old leader can block writes during the transfer, in milliseconds, from 1 to 10000.
   * Defaults to 1000. If the transfer takes longer, it is aborted.
   */
  readonly maxBlockMs?: number | undefined;
}

/** Admin client for topics, brokers, consumer groups and users. Available as `client.admin`. */
export interface Admin extends UserAdmin {
  /**
   * Creates a topic. Resolves when the responding broker knows the topic and the leader of every partition. It
   * waits for leaders for at most 2 s or half of the call's timeout, whichever is shorter, and later calls wait for
   * any that are still missing.
   *
   * If the replication factor requires brokers that have not joined yet, for example during cluster startup or a
   * disk replacement, the call waits up to half of its timeout for them. The request is not retried if its outcome
   * is UNKNOWN, in which case the topic may exist.
   *
   * @throws BellwetherError TOPIC_ALREADY_EXISTS, INVALID_REPLICATION_FACTOR or INVALID_REQUEST (outcome
   * NOT_APPLIED).
   */
  createTopic(
    topic: string,
    options?: CallOptions & {
      /** Number of partitions, from 1 to 10000. Defaults to the broker's default partition count, normally 1. */
      readonly partitions?: number;
      /**
       * Replication factor, from 1 to 7 and at most the number of brokers. Defaults to 3, or to the number of
       * brokers if there are fewer.
       */
      readonly replicationFactor?: number;
      /** Topic config overrides. See `TopicConfigName` for the names. */
      readonly config?: TopicConfig;
    },
  ): Promise<TopicInfo>;
  /**
   * Deletes a topic and all of its records.
   *
   * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION
   */
  deleteTopic(topic: string, options?: CallOptions): Promise<void>;
  /** Returns the name, partition count and replication factor of each topic. */
  listTopics(options?: CallOptions): Promise<TopicSummary[]>;
  /** Returns the partitions and configs of a topic. */
  describeTopic(topic: string, options?: CallOptions): Promise<TopicDescription>;
  /**
   * Sets topic configs or resets them to their defaults, and resolves with all configs of the topic after the
   * change. This operation is idempotent.
   *
   * @throws BellwetherError INVALID_REQUEST if a name is unknown or a value is out of range (outcome NOT_APPLIED).
   * @throws BellwetherError UNKNOWN_TOPIC_OR_PARTITION (outcome NOT_APPLIED).
   */
  alterTopicConfig(
    topic: string,
    change: TopicConfigChange,
    options?: CallOptions,
  ): Promise<TopicConfigEntry[]>;
  /** Returns the controller, the brokers and the distribution of leaders and replicas. */
  describeCluster(options?: CallOptions): Promise<ClusterDescription>;
  /**
   * Returns the health of every broker, sorted by broker ID. A broker that does not respond within 2 s is reported
   * as UNREACHABLE.
   */
  describeHealth(options?: CallOptions): Promise<BrokerHealth[]>;
  /** Returns all brokers and their status, sorted by broker ID. */
  listBrokers(options?: CallOptions): Promise<BrokerDescription[]>;
  /**
   * Adds a broker with the inter-broker address `peerAddress` to the cluster. Its status is JOINING until it
   * starts.
   */
  addBroker(broker: string, peerAddress: string, options?: CallOptions): Promise<void>;
  /**
   * Reassigns all of a broker's replicas and then removes it from the cluster. Resolves when the removal has been
   * accepted. The removal is complete when `listBrokers` no longer returns the broker.
   */
  removeBroker(broker: string, options?: CallOptions): Promise<void>;
  /**
   * Declares a broker's disk lost. Resolves when the replacement has been accepted. When `listBrokers` reports the
   * broker as JOINING, start it with an empty data directory.
   */
  replaceBroker(broker: string, options?: CallOptions): Promise<void>;
  /** Checks whether a broker can be stopped now without making any partition unwritable. */
  checkBrokerStop(broker: string, options?: CallOptions): Promise<BrokerStopCheck>;
  /**
   * Starts reassigning a partition to `replicas`, of which the first is the preferred leader. The partition stays
   * online. Resolves when the reassignment has been accepted. It is complete when `listReassignments` no longer
   * returns the partition.
   */
  reassignPartition(ref: PartitionRef, replicas: readonly string[], options?: CallOptions): Promise<void>;
  /** Cancels a reassignment and restores the partition's previous replica assignment. */
  cancelReassignment(ref: PartitionRef, options?: CallOptions): Promise<void>;
  /**
   * Returns the partitions whose replicas are being reassigned or differ from their assignment, sorted by topic and
   * partition.
   */
  listReassignments(options?: CallOptions): Promise<Reassignment[]>;
  /**
   * Transfers the leadership of a partition to `options.target`, or by default to the most suitable in-sync
   * follower. Resolves when the new leader has committed an entry in its term.
   */
  transferLeadership(ref: PartitionRef, options?: TransferOptions): Promise<TransferResult>;
  /** Allocates a unique producer ID and its initial epoch, for writing idempotent record batches. */
  initProducer(options?: CallOptions): Promise<ProducerIdentity>;
  /**
   * Deletes a consumer group's committed offsets and generations, and resolves with the deleted offsets. This
   * operation is idempotent.
   *
   * Stop all of the group's consumers first. Brokers cannot detect consumers with manual partition assignment, and
   * their next commit would recreate the group.
   *
   * @throws BellwetherError INVALID_REQUEST if the group has members (outcome NOT_APPLIED).
   * @throws BellwetherError FEATURE_LEVEL_TOO_LOW if a broker may still run version 0.1.0 (outcome NOT_APPLIED).
   */
  deleteGroup(group: string, options?: DeleteGroupOptions): Promise<StoredOffset[]>;
  /**
   * Returns the state, members and committed offsets of a consumer group.
   *
   * @throws BellwetherError GROUP_NOT_FOUND
   */
  describeGroup(group: string, options?: CallOptions): Promise<GroupDescription>;
  /** Returns all consumer groups that have members or committed offsets, sorted by name. */
  listGroups(options?: CallOptions): Promise<GroupSummary[]>;
  /** Returns the size and offset range of each partition of a topic. Partitions without a leader are omitted. */
  describeLogs(topic: string, options?: CallOptions): Promise<LogSummary[]>;
  /** Returns the replication progress of each replica of a partition, as known to its leader. */
  describeReplication(ref: PartitionRef, options?: CallOptions): Promise<Replication>;
  /**
   * Permanently deletes the records before `beforeOffset` on all replicas. 'latest' deletes all committed records.
   * Resolves with the new log start offset after a quorum has stored it on disk.
   */
  deleteRecords(
    ref: PartitionRef,
    beforeOffset: number | 'latest',
    options?: CallOptions,
  ): Promise<{ readonly logStartOffset: number }>;
}

/**
 * A client for one Bellwether cluster. All methods report failures as `BellwetherError`.
 *
 * A request that failed with a retriable error and was not applied is retried until the call times out. A request
 * with an unknown outcome is retried only if it is idempotent, such as a read, a failover or an offset commit.
 */
export interface BellwetherClient extends AsyncDisposable {
  /** Admin client that shares this client's connections. */
  readonly admin: Admin;
  /** Returns the brokers and the partition metadata of the given topics, or of all topics by default. */
  metadata(topics?: readonly string[], options?: CallOptions): Promise<ClusterMetadata>;
  /** Returns the current leader of a partition. Waits for the result if an election is in progress. */
  partitionLeader(ref: PartitionRef, options?: PartitionLeaderOptions): Promise<PartitionLeader>;
  /**
   * Moves the leadership of a partition away from `failedLeader`. Resolves when another broker has committed an
   * entry in a newer term. This operation is idempotent.
   */
  partitionFailover(request: FailoverRequest, options?: CallOptions): Promise<FailoverResult>;
  /**
   * Returns recent failovers, newest first. The cluster retains a limited history and discards the oldest entries.
   */
  listFailovers(filter?: FailoverFilter, options?: CallOptions): Promise<LeadershipChange[]>;
  /**
   * Explains why a partition is not led by its preferred leader, or why it has no leader. Does not wait for an
   * election in progress.
   *
   * To inspect the metadata group, pass topic `__cluster` and partition 0. Any broker can respond to that request,
   * and replica lag is included only if the controller responds.
   */
  explainLeader(ref: PartitionRef, options?: CallOptions): Promise<LeaderExplanation>;
  /**
   * Streams leader changes in history order. If the serving broker fails, the watch resumes on another broker
   * without gaps or duplicates. A change can be delivered a second time, with the same `sequence`, when its
   * `firstWriteMs` becomes known.
   *
   * @throws BellwetherError HISTORY_TRIMMED if the changes after `afterSequence` are no longer retained. Restart
   * the watch after `Number(error.metadata.trimmed_sequence)`.
   * @throws BellwetherError WATCH_TOO_SLOW if the caller fell so far behind that the next change is no longer
   * retained.
   */
  watchLeadership(options?: WatchLeadershipOptions): AsyncIterable<LeadershipChange>;
  /**
   * Appends records to a partition atomically, as one batch at consecutive offsets. The request is retried only if
   * it is known not to have been applied.
   *
   * If the leader has not responded after 100 ms, the client polls other brokers for the current leader. If the
   * leader has changed, the call fails early with LEADERSHIP_LOST and outcome UNKNOWN, because the records may or
   * may not be in the log. Either read the partition to check, or produce the records again if duplicates are
   * acceptable. The next call goes to the new leader.
   *
   * @throws BellwetherError LEADERSHIP_LOST, COMMIT_TIMEOUT, CONNECTION_LOST or REQUEST_TIMEOUT (outcome UNKNOWN).
   * @throws BellwetherError INVALID_REQUEST, UNKNOWN_TOPIC_OR_PARTITION or another rejection by the leader (outcome
   * NOT_APPLIED).
   */
  produce(
    ref: PartitionRef,
    records: readonly ProducerRecord[],
    options?: ProduceOptions,
  ): Promise<ProduceResult>;
  /**
   * Fetches committed records starting at `offset`, and decompresses them if necessary. Returns no records if none
   * are available yet. Keys and values can be views of a whole batch's buffer, so copy any that you retain.
   *
   * @throws BellwetherError OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION or INVALID_REQUEST.
   * @throws BellwetherError UNSUPPORTED_RECORD_BATCH if a batch uses an unknown compression codec.
   */
  fetch(ref: PartitionRef, offset: number, options?: FetchOptions): Promise<FetchResult>;
  /**
   * Creates a batching producer. Prefer it to `produce` for sending many records, and call its `close()` when
   * finished.
   *
   * @throws BellwetherError INVALID_REQUEST if an option is unknown or out of range.
   */
  producer(options?: ProducerOptions): Producer;
  /**
   * Creates a consumer that either reads manually assigned `partitions` or subscribes to `topics` as a member of a
   * group. The consumer does not fetch until it is iterated or given a handler.
   *
   * @throws BellwetherError INVALID_REQUEST if an option is unknown or out of range.
   */
  consumer(options: ConsumerOptions | GroupConsumerOptions): Consumer;
  /**
   * Returns a partition's earliest offset, its latest offset, or the first offset at or after a timestamp. Lookups
   * of 'latest' and of timestamps are linearizable: a quorum confirms the leader, so the result covers every record
   * acknowledged with acks 'all' before the call.
   *
   * @throws BellwetherError INVALID_REQUEST if the timestamp is not a non-negative integer.
   */
  listOffsets(ref: PartitionRef, at: OffsetPosition, options?: CallOptions): Promise<ListedOffset>;
  /**
   * Commits offsets for a consumer group. Each offset is stored in its own partition, so the call is not atomic
   * across partitions.
   *
   * @throws BellwetherError FENCED_GENERATION if a partition rejected the generation. Other partitions may have
   * stored their offsets.
   * @throws BellwetherError COMMIT_TIMEOUT, LEADERSHIP_LOST, CONNECTION_LOST or REQUEST_TIMEOUT (outcome UNKNOWN).
   */
  commitOffsets(group: string, offsets: readonly CommittedOffset[], options?: CommitOptions): Promise<void>;
  /**
   * Returns a consumer group's committed offsets. The read is linearizable, so it reflects every commit that
   * completed before the call. Partitions without a committed offset are omitted.
   */
  fetchOffsets(
    group: string,
    partitions: readonly PartitionRef[],
    options?: CallOptions,
  ): Promise<StoredOffset[]>;
  /**
   * Closes the client's connections. In-flight calls reject with CONNECTION_LOST (outcome UNKNOWN). Unsent calls
   * and later calls reject with CLIENT_CLOSED. `await using` calls this method automatically.
   */
  close(): Promise<void>;
}
