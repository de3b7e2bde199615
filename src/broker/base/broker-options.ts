/** A broker's configuration and the adapters (clock, journal, transport) that it depends on. */

import type { SnapshotPolicy } from '../../cluster/cluster-log.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { RaftTuning } from '../../raft/config.js';
import type { BrokerId, RaftGroupId } from '../../raft/types.js';
import type { RecoveredGroup } from '../../storage/journal/journal-replay.js';
import type { Journal } from '../../storage/journal/journal.js';
import type { Clock } from './clock.js';
import type { ExternalAddresses, PeerTransport } from './peer-port.js';
import type { Raft } from '../../raft/raft.js';
import type { MemoryPool } from '../../base/memory-pool.js';
import type { Priority, TaskScheduler } from '../../base/task-scheduler.js';

export interface BrokerOptions extends FeatureLevelOptions {
  readonly id: BrokerId;
  /**
   * IDs of the cluster's initial brokers, in order of leader preference. These brokers are the initial voters of
   * the metadata group. Empty for a broker that joins an existing cluster.
   */
  readonly bootstrap: readonly BrokerId[];
  /**
   * Configured inter-broker addresses (HOST:PORT) by broker ID. The entry for this broker is its advertised
   * inter-broker address.
   */
  readonly peerAddresses: ReadonlyMap<BrokerId, string>;
  /**
   * Address (HOST:PORT) of the inter-broker listener. It is advertised if `peerAddresses` has no entry for this
   * broker.
   */
  readonly peerAddress: string;
  readonly incarnation: string;
  /** Advertised address (HOST:PORT) for gRPC clients. */
  readonly address: string;
  /** Advertised address (HOST:PORT) for Kafka clients. Undefined if the broker has no Kafka listener. */
  readonly kafkaAddress?: string | undefined;
  /**
   * Advertised addresses for clients outside the brokers' network. Undefined if the broker has no external
   * listener.
   */
  readonly outside?: ExternalAddresses | undefined;
  /** Default number of partitions for new topics (Kafka: `num.partitions`). Defaults to 1. */
  readonly defaultPartitions?: number | undefined;
  /** Whether a Kafka Metadata request can create a missing topic. Defaults to true. */
  readonly autoCreateTopics?: boolean | undefined;
  /** Minimum replication factor of new topics. Lower requests are rounded up. Defaults to 1. */
  readonly minReplicationFactor?: number | undefined;
  readonly rack: string;
  /**
   * Super users (Kafka: `super.users`). They have all permissions. Authorization is enabled only if at least one
   * super user is configured.
   */
  readonly admins?: readonly string[] | undefined;
  readonly tuning?: Partial<RaftTuning>;
  /** Leader balancing settings. By default, leader balancing is enabled with a cool-down of 60 s. */
  readonly leaderBalance?: LeaderBalance | undefined;
  /** Interval between retention checks of all partitions. Defaults to 60 s. */
  readonly retentionCheckMs?: number | undefined;
  /** Session timeout of members that use Kafka's consumer group protocol (KIP-848). Defaults to 45 s. */
  readonly consumerSessionTimeoutMs?: number | undefined;
  /** How long an SDK member keeps its partitions while it is disconnected or must rejoin. Defaults to 30 s. */
  readonly processingLimitMs?: number | undefined;
  /**
   * Interval between scrubs, measured from start to start. A scrub reads all segments to detect corruption.
   * Defaults to one day.
   */
  readonly scrubIntervalMs?: number | undefined;
  /** Disk space that is reserved and cannot be used for records. Defaults to 256 MiB. */
  readonly diskReserveBytes?: number | undefined;
  /** Bounds of the adaptive failure detection timeouts. Defaults to `FAILURE_TIMEOUTS_DEFAULT`. */
  readonly failureTimeouts?: FailureTimeouts | undefined;
  /** Maximum rate at which this broker sends data to out-of-sync followers. Zero, the default, means unlimited. */
  readonly catchUpBytesPerSecond?: number | undefined;
  /** Returns the current warnings for the operator. By default there are none. */
  readonly warnings?: (() => readonly string[]) | undefined;
  /**
   * Returns the earliest expiry time of the broker's certificates, in milliseconds since the Unix epoch, or
   * undefined without TLS.
   */
  readonly certificateExpiryMs?: (() => number | undefined) | undefined;
}

export interface DecompressOptions {
  /** Use `produce` for a new batch, to reject data that Kafka consumers cannot read. Defaults to `stored`. */
  readonly rules?: 'produce' | 'stored';
  /** Priority and flow of the work on the event loop. The priority defaults to `client`. */
  readonly priority?: Priority;
  readonly flow?: unknown;
  /** Called when the batch leaves a queue. It can throw to cancel the decompression. */
  readonly checkCancelled?: () => void;
}

/**
 * Decompresses the records of a batch. Resolves with undefined if the codec is not available.
 *
 * @throws BellwetherError CORRUPT_RECORD_BATCH or RECORD_BATCH_TOO_LARGE if the batch is unreadable. Other errors,
 * such as SHUTTING_DOWN, say nothing about the batch.
 */
export type Decompress = (
  records: Uint8Array,
  compression: number,
  options?: DecompressOptions,
) => Promise<Uint8Array | undefined>;

/**
 * Compresses the records of a batch. The returned `compression` is the codec ID to store in the batch attributes.
 */
export type Compress = (
  records: Uint8Array,
) => Promise<{ readonly records: Uint8Array; readonly compression: number }>;

export interface BrokerDependencies {
  readonly clock: Clock;
  readonly journal: Journal;
  /**
   * Returns the free space on the journal's disk. If omitted, the broker detects a full disk only when a write
   * fails.
   */
  readonly freeBytes?: (() => Promise<number>) | undefined;
  readonly recovered: ReadonlyMap<RaftGroupId, RecoveredGroup>;
  readonly transport: PeerTransport;
  /** Decompressor for record batches. If omitted, the broker cannot inspect compressed records. */
  readonly decompress?: Decompress | undefined;
  /**
   * Compressor for the log cleaner. If omitted, the cleaner rewrites a batch uncompressed when it removes records
   * from that batch.
   */
  readonly compress?: Compress | undefined;
  /**
   * Writes a log message. The level defaults to `debug`; use `warn` for conditions that need the operator's
   * attention.
   */
  readonly log: (
    message: string,
    fields?: Readonly<Record<string, unknown>>,
    level?: 'debug' | 'info' | 'warn',
  ) => void;
  /** Metrics that the broker updates. Defaults to a new instance. */
  readonly metrics?: BrokerMetrics | undefined;
  /** The memory pool that the broker shares with its listeners. Defaults to a pool of the default size. */
  readonly memory?: MemoryPool | undefined;
  /** The scheduler that the broker shares with its listeners and its journal. Defaults to a new one. */
  readonly tasks?: TaskScheduler | undefined;
  /** Called once, with the cause, when the broker hits a fatal error. */
  readonly onFatal: (error: BellwetherError) => void;
  /** Called when the broker's readiness changes (see readiness.ts). A broker is initially not ready. */
  readonly onServing?: ((serving: boolean) => void) | undefined;
  /** Determines how often the metadata group takes a snapshot. The default is defined in cluster-log.ts. */
  readonly snapshotSpacing?: SnapshotPolicy | undefined;
  /** Records the active feature level in the data directory. See `DataDirectory.raiseFormat`. */
  readonly raiseFormat?: ((level: number) => Promise<void>) | undefined;
  /** Factory for the Raft core of each Raft group. Defaults to the production implementation. */
  readonly newRaft?: RaftFactory | undefined;
}

export interface LeaderBalance {
  /** Whether leadership is automatically transferred back to preferred leaders. */
  readonly on: boolean;
  /**
   * Cool-down before leadership moves back to a preferred leader. The cool-down restarts when the preferred leader
   * reconnects or steps down, and after each leader change.
   */
  readonly coolDownMs: number;
}

export interface FeatureLevelOptions {
  /** Highest feature level that this broker advertises. Defaults to the highest level that its release supports. */
  readonly featureLevel?: number | undefined;
  /**
   * Delay before the controller activates a feature level, measured from when all brokers support the level.
   * Defaults to 10 minutes.
   */
  readonly featureLevelDelayMs?: number | undefined;
  /** Release version of this broker. */
  readonly version: string;
}

/** Creates a Raft core from the arguments of the `Raft` constructor. */
export type RaftFactory = (...parts: ConstructorParameters<typeof Raft>) => Raft;

export interface FailureTimeouts {
  /** Shortest silence after which a peer is suspected. */
  readonly heartbeatMsMin: number;
  /** Silence after which a peer is always suspected, even if the whole cluster is slow. */
  readonly heartbeatMsMax: number;
  /** Minimum heartbeat timeout while client load causes event loop lag. Defaults to 1 s. */
  readonly heartbeatMsLagging?: number;
  /** Shortest disk stall after which this broker resigns its leaderships. */
  readonly diskMsMin: number;
  /** Disk stall after which this broker always resigns, even if its peers' disks are no faster. */
  readonly diskMsMax: number;
}

export const FAILURE_TIMEOUTS_DEFAULT: FailureTimeouts = {
  heartbeatMsMin: 150,
  heartbeatMsMax: 5_000,
  diskMsMin: 500,
  diskMsMax: 30_000,
};
