/**
 * Interfaces for inter-broker communication. They are implemented over gRPC in production and in memory by the
 * simulator.
 */

import type { LeadershipReport } from '../../cluster/leadership-change.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { ConsumerGroupOffset } from '../../log/consumer-group-offset.js';
import type {
  Replication,
  ReplicationReply,
  TimeoutNow,
  VoteReply,
  VoteRequest,
} from '../../raft/messages.js';
import type {
  BrokerId,
  Entry,
  EntryKind,
  RaftGroupId,
  LogIndex,
  ResignationCause,
  Term,
} from '../../raft/types.js';

/** A message addressed to one Raft group. */
export interface InGroup<M> {
  readonly group: RaftGroupId;
  readonly message: M;
}

/** A message in which a Raft group's leader announces that it is the leader or has stepped down. */
export interface LeaderAnnouncement {
  readonly group: RaftGroupId;
  readonly term: Term;
  /** The leader's broker ID. Undefined if the sender has stepped down and does not know its successor. */
  readonly leader: BrokerId | undefined;
  readonly inSyncReplicas: readonly BrokerId[];
  /** Time at which the leadership started, in milliseconds since the Unix epoch on the leader's clock. */
  readonly leaderSinceMs: number;
  /** Cause and timings of the leader change. Only the first announcement of a term includes them. */
  readonly report?: LeadershipReport | undefined;
  /** Reason why the sender resigned. Undefined if it is still the leader or was deposed by a higher term. */
  readonly resigned?: ResignationCause | undefined;
}

export interface TransferRequest {
  readonly group: RaftGroupId;
  readonly term: Term;
  /** Broker to transfer leadership to. If undefined, the leader chooses the best in-sync follower. */
  readonly target: BrokerId | undefined;
  readonly maxBlockMs: number;
}

export interface SubmitRequest {
  readonly group: RaftGroupId;
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
}

export interface SubmitResult {
  readonly index: LogIndex;
  readonly result: Uint8Array;
}

/** Sends messages to peers. A message is dropped if no stream to the peer is open, because Raft retransmits it. */
export interface PeerTransport {
  /**
   * Opens streams to a peer and keeps them open. Each failed connection attempt moves on to the next of
   * `addresses`. A later call replaces the addresses without affecting open streams.
   */
  connect(peer: BrokerId, addresses: readonly string[]): void;
  /**
   * Closes all inbound and outbound streams of a peer without emitting events. No further messages from the peer
   * are delivered, including responses to in-flight requests (I21).
   */
  disconnect(peer: BrokerId): void;
  sendAppends(
    to: BrokerId,
    appends: readonly InGroup<Replication>[],
    announcements: readonly LeaderAnnouncement[],
  ): void;
  sendAppendReplies(to: BrokerId, replies: readonly InGroup<ReplicationReply>[]): void;
  sendHeartbeat(to: BrokerId, sequence: number): void;
  /**
   * Sends vote requests to a peer. Rejects if the peer is unreachable, in which case the election timeout triggers
   * a retry.
   */
  requestVotes(
    to: BrokerId,
    requests: readonly InGroup<VoteRequest>[],
  ): Promise<readonly InGroup<VoteReply>[]>;
  orderCampaigns(to: BrokerId, orders: readonly InGroup<TimeoutNow>[]): Promise<void>;
  transferLeadership(to: BrokerId, request: TransferRequest, timeoutMs: number): Promise<void>;
  submit(to: BrokerId, request: SubmitRequest, timeoutMs: number): Promise<SubmitResult>;
  /**
   * Reads committed entries from the peer's log, starting at index `from`. Returns no entries if the peer does not
   * have that index.
   */
  readEntries(to: BrokerId, group: RaftGroupId, from: LogIndex, timeoutMs: number): Promise<readonly Entry[]>;
  readCleaning(to: BrokerId, group: RaftGroupId, timeoutMs: number): Promise<CleanerProgress>;
  readOffsets(
    to: BrokerId,
    consumerGroup: string,
    groups: readonly RaftGroupId[],
    timeoutMs: number,
  ): Promise<readonly (ConsumerGroupOffset | undefined)[]>;
}

/** Log compaction progress of one replica. */
export interface CleanerProgress {
  /**
   * Log index up to which the replica is durably compacted, so that no key appears twice up to this index. 0 if
   * nothing is compacted.
   */
  readonly cleanedIndex: LogIndex;
  /** Brokers that host a replica of the partition, including learners, according to this replica. */
  readonly members: readonly BrokerId[];
}

/** Reason why a peer rejects a broker with CLUSTER_MISMATCH. It is sent in the error's `refusal` metadata key. */
export type PeerRejectionReason =
  | 'UNKNOWN'
  | 'REMOVED'
  | 'OTHER_DISK'
  | 'OTHER_CLUSTER'
  | 'OLD_RELEASE'
  | 'RUNS_ELSEWHERE';

/**
 * Advertised addresses for clients outside the brokers' network. An address is empty if the broker has no such
 * listener.
 */
export interface ExternalAddresses {
  /** External address (HOST:PORT) for gRPC clients. */
  readonly address: string;
  /** External address (HOST:PORT) for Kafka clients. */
  readonly kafkaAddress: string;
}

/** The identity that a broker sends at the start of every inter-broker call or stream. */
export interface PeerIdentity {
  /** Cluster ID, or an empty string if the broker does not know it yet. */
  readonly clusterId: string;
  readonly broker: BrokerId;
  readonly incarnation: string;
  /** Advertised inter-broker address (HOST:PORT). */
  readonly peerAddress: string;
  /** Last applied index of the metadata log. Brokers compare it to determine which has newer metadata. */
  readonly metadataIndex: number;
  /** Highest feature level that the broker supports. */
  readonly featureLevel: number;
  /** Release version of the broker. */
  readonly version: string;
  /** Advertised address (HOST:PORT) for Kafka clients. Empty if the broker has no Kafka listener. */
  readonly kafkaAddress: string;
  readonly outside?: ExternalAddresses | undefined;
}

/** Callbacks through which the transport delivers inbound messages and connection events to the broker. */
export interface PeerEvents {
  /** This broker's identity, which the transport sends at the start of every inter-broker call or stream. */
  readonly identity: PeerIdentity;
  /**
   * Validates the identity of a connecting peer.
   *
   * @throws BellwetherError CLUSTER_MISMATCH if the peer belongs to another cluster, has lost its disk or was
   * removed; NO_LEADER if this broker cannot decide yet; STORAGE_FAILED or SHUTTING_DOWN if this broker has failed
   * or stopped.
   */
  admit(peer: PeerIdentity): void;
  /**
   * Returns whether this broker's outbound streams to the peer are open. The transport acknowledges the peer's
   * heartbeats only in that case, so a link that works in only one direction is down on both sides. Otherwise,
   * followers would indefinitely trust a leader that cannot announce that it has stepped down (B26).
   */
  isConnectedTo(peer: BrokerId): boolean;
  /** Called when the replication stream to the peer opens. `dataStreamClosed` is called when it closes. */
  dataStreamOpened(peer: BrokerId): void;
  dataStreamClosed(peer: BrokerId): void;
  /** Called when the heartbeat stream to the peer opens. `heartbeatStreamClosed` is called when it closes. */
  heartbeatStreamOpened(peer: BrokerId): void;
  heartbeatStreamClosed(peer: BrokerId): void;
  /**
   * Called when the heartbeat stream has broken and is reconnecting while the peer's port still accepts
   * connections. Either `heartbeatStreamOpened` or `heartbeatStreamClosed` follows.
   */
  heartbeatStreamReconnecting(peer: BrokerId): void;
  /** Called when the peer acknowledges the heartbeat with the given sequence number. */
  heartbeatConfirmed(peer: BrokerId, sequence: number): void;
  /** Called when the peer rejects this broker, for example because of a cluster ID or incarnation mismatch. */
  rejectedByPeer(peer: BrokerId, error: BellwetherError): void;
  appendsReceived(
    from: BrokerId,
    appends: readonly InGroup<Replication>[],
    announcements: readonly LeaderAnnouncement[],
  ): void;
  /**
   * Applies backpressure to replication. Returns undefined if this broker is keeping up with incoming appends.
   * Otherwise returns a promise, and the transport stops reading appends until it resolves, so that flow control
   * slows the senders.
   */
  caughtUp(): Promise<void> | undefined;
  appendRepliesReceived(from: BrokerId, replies: readonly InGroup<ReplicationReply>[]): void;
  votesRequested(
    from: BrokerId,
    requests: readonly InGroup<VoteRequest>[],
  ): Promise<readonly InGroup<VoteReply>[]>;
  campaignsOrdered(from: BrokerId, orders: readonly InGroup<TimeoutNow>[]): void;
  transferRequested(request: TransferRequest): void;
  submitRequested(request: SubmitRequest, timeoutMs: number): Promise<SubmitResult>;
  entriesRequested(group: RaftGroupId, from: LogIndex): Promise<readonly Entry[]>;
  /**
   * Returns the log compaction progress of the local replica.
   *
   * @throws BellwetherError if this broker has no replica of the partition.
   */
  cleaningRequested(group: RaftGroupId): CleanerProgress;
  offsetsRequested(
    consumerGroup: string,
    groups: readonly RaftGroupId[],
    timeoutMs: number,
  ): Promise<readonly (ConsumerGroupOffset | undefined)[]>;
}
