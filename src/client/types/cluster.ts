/** Public SDK types for cluster state, broker health and replication. */
import type { PartitionRef } from './base.js';

/** ID, address and liveness of a broker. */
export interface BrokerInfo {
  /** Broker ID, such as "n1". */
  readonly id: string;
  /** Advertised address for clients, as HOST:PORT. */
  readonly address: string;
  /** Rack or availability zone of the broker. Empty if none is configured. */
  readonly rack: string;
  /** Whether the responding broker considers this broker to be up. */
  readonly alive: boolean;
}

/** Result of `Admin.describeCluster`. */
export interface ClusterDescription {
  /** Unique ID of the cluster. */
  readonly clusterId: string;
  /** ID of the controller. Undefined if no controller is known. */
  readonly controller: string | undefined;
  /** Term of the controller in the metadata group. */
  readonly controllerTerm: number;
  /** All brokers, with their leader and replica counts. */
  readonly brokers: readonly (BrokerInfo & BrokerLoad)[];
  /** Number of partitions that have no leader or are not led by their preferred leader. */
  readonly notPreferredCount: number;
  /** Percentage of all partitions that are not led by their preferred leader. */
  readonly leaderImbalancePercent: number;
  /**
   * Leader balancing settings of the responding broker: whether balancing is enabled, and the cool-down in
   * milliseconds.
   */
  readonly leaderBalance: { readonly on: boolean; readonly coolDownMs: number };
}

/** Leader and replica counts of one broker. */
export interface BrokerLoad {
  /** Number of partitions that this broker leads. */
  readonly leaderCount: number;
  /** Number of replicas on this broker. */
  readonly replicaCount: number;
  /** Number of partitions for which this broker is the preferred leader (the first replica in the assignment). */
  readonly preferredLeaderCount: number;
  /**
   * Of the partitions that have this broker as their preferred leader, the percentage that this broker does not
   * currently lead.
   */
  readonly leaderImbalancePercent: number;
}

/**
 * Reason why a broker is not ready to take part in commits.
 * - `NOT_REGISTERED`: the broker and its data directory are not registered in the cluster metadata.
 * - `NO_CONTROLLER`: no controller has been known to the broker for one second.
 * - `NO_QUORUM`: the broker has been unable to reach a majority of the brokers for one second.
 * - `DISK_SLOW`: a disk write has been pending for too long.
 * - `DRAINING`: the broker is in a controlled shutdown.
 * - `FAILED`: the broker has failed and will not recover without intervention.
 * - `DISK_FULL`: the broker rejects produce requests until disk space is freed. It still serves reads.
 * - `OLD_RELEASE`: a newer release has written data that this broker's release does not support.
 * - `DIVERGED`: other brokers have lost committed entries and elected a leader that lacks those entries.
 * - `UNREACHABLE`: the broker did not respond. The client sets this reason itself.
 * - `UNKNOWN`: the broker reported a reason that this SDK version does not recognize.
 */
export type UnreadyReason =
  | 'NOT_REGISTERED'
  | 'NO_CONTROLLER'
  | 'NO_QUORUM'
  | 'DISK_SLOW'
  | 'DRAINING'
  | 'FAILED'
  | 'OLD_RELEASE'
  | 'DISK_FULL'
  | 'DIVERGED'
  | 'UNREACHABLE'
  | 'UNKNOWN';

/** Health of one broker, as returned by `Admin.describeHealth`. */
export interface BrokerHealth {
  /** Broker ID. */
  readonly broker: string;
  /** Advertised address for clients, as HOST:PORT. Empty if the broker has never started. */
  readonly address: string;
  /** Whether the broker is ready to take part in commits. */
  readonly serving: boolean;
  /** Reasons why the broker is not ready. Empty if `serving` is true. */
  readonly causes: readonly { readonly reason: UnreadyReason; readonly message: string }[];
  /** Bellwether version that the broker runs. Undefined if the broker did not respond. */
  readonly version?: string | undefined;
  /** Highest feature level that the broker supports. Undefined if the broker did not respond. */
  readonly featureLevel?: number | undefined;
  /** Active feature level of the cluster, as known to this broker. Undefined if the broker did not respond. */
  readonly clusterFeatureLevel?: number | undefined;
  /** Problems that need an operator's attention but do not affect readiness, such as a listener without TLS. */
  readonly warnings: readonly string[];
  /** Free disk space in bytes. Undefined if the broker did not respond or cannot measure its free space. */
  readonly diskFreeBytes?: number | undefined;
  /**
   * Earliest expiry time of the broker's certificates, in milliseconds since the Unix epoch. Undefined if the
   * broker does not use TLS or did not respond.
   */
  readonly certificatesEndMs?: number | undefined;
}

/**
 * Membership status of a broker.
 * - `ACTIVE`: the broker and its data directory are registered. Replicas can be assigned to the broker.
 * - `JOINING`: the cluster is waiting for the broker to start, either for the first time or with a replacement
 *   disk.
 * - `REPLACING`: the broker's disk was declared lost. The broker is being removed from all Raft groups.
 * - `REMOVING`: the broker's replicas are being reassigned. The broker leaves the cluster when it has no replicas
 *   left.
 * - `UNKNOWN`: a status that this SDK version does not recognize.
 */
export type BrokerStatus = 'ACTIVE' | 'JOINING' | 'REPLACING' | 'REMOVING' | 'UNKNOWN';

/** Result of `Admin.checkBrokerStop`. */
export interface BrokerStopCheck {
  /** Whether all partitions stay writable if the broker stops now. */
  readonly canStop: boolean;
  /**
   * Number of partitions that would be unwritable if this broker stopped. Includes partitions that are already
   * unwritable.
   */
  readonly blockedPartitions: number;
  /** The first 100 partitions that would be unwritable. */
  readonly examples: readonly PartitionRef[];
}

/** Membership details of one broker, as returned by `Admin.listBrokers`. */
export interface BrokerDescription extends BrokerInfo {
  /** Address for inter-broker connections, as HOST:PORT. */
  readonly peerAddress: string;
  /** Membership status of the broker. */
  readonly status: BrokerStatus;
  /** Whether this broker is the controller. */
  readonly controller: boolean;
  /** Number of partitions that this broker leads. */
  readonly leaderCount: number;
  /** Number of replicas on this broker. Includes replicas that a reassignment is adding or removing. */
  readonly replicaCount: number;
  /** UUID of the broker's data directory. Undefined if no data directory is registered. */
  readonly incarnation: string | undefined;
  /** Bellwether version that the broker runs. Undefined if the version is unknown to the responding broker. */
  readonly version?: string | undefined;
  /** Highest feature level that the broker supports. Undefined if the level is unknown to the responding broker. */
  readonly featureLevel?: number | undefined;
  /** Active feature level of the cluster, as known to the responding broker. */
  readonly clusterFeatureLevel?: number | undefined;
}

/** A partition whose current replicas differ from its assignment, usually because a reassignment is in progress. */
export interface Reassignment extends PartitionRef {
  /**
   * Original replicas of the partition, before the reassignment. If no reassignment was requested, the current
   * replica assignment.
   */
  readonly replicas: readonly string[];
  /** Target replica assignment. Undefined if no reassignment was requested. */
  readonly target: readonly string[] | undefined;
  /** Current voters of the partition's Raft group, as last reported by the leader. */
  readonly voters: readonly string[];
  /** Current learners of the partition's Raft group. A learner replicates the log but does not vote. */
  readonly learners: readonly string[];
}

/** Replication progress of one replica. */
export interface ReplicationMember {
  /** Broker ID. */
  readonly broker: string;
  /** Role of the replica in the partition's Raft group. */
  readonly role: 'LEADER' | 'VOTER' | 'LEARNER' | 'UNKNOWN';
  /**
   * Raft match index: the highest log index that the replica is known to have on disk. For the leader, this is the
   * last index in its log.
   */
  readonly matchIndex: number;
  /** Replication lag behind the leader, in log entries. */
  readonly lagEntries: number;
  /** Whether the leader considers the replica's broker to be up. */
  readonly alive: boolean;
}

/** Result of `Admin.describeReplication`. */
export interface Replication {
  /** Term of the leader that responded. */
  readonly term: number;
  /** Replicas of the partition: the leader first, then the other voters, then the learners. */
  readonly members: readonly ReplicationMember[];
}

/** Size and offset range of one partition's log. */
export interface LogSummary {
  /** Partition number, starting at 0. */
  readonly partition: number;
  /** Stored size of the partition's record batches on one replica, in bytes. */
  readonly bytes: number;
  /** Log start offset: the lowest offset that can be read. */
  readonly logStartOffset: number;
  /** High watermark: the first offset that is not known to be committed. */
  readonly highWatermark: number;
}
