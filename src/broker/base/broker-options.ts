/** What a broker is made of: its identity, and the adapters that it works through. */

import type { SnapshotSpacing } from '../../cluster/cluster-log.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { RaftTuning } from '../../raft/config.js';
import type { BrokerId, GroupId } from '../../raft/types.js';
import type { RecoveredGroup } from '../../storage/journal/journal-replay.js';
import type { Journal } from '../../storage/journal/journal.js';
import type { Clock } from './clock.js';
import type { OutsideAddresses, PeerTransport } from './peer-port.js';
import type { Raft } from '../../raft/raft.js';

export interface BrokerOptions extends FeatureLevelOptions {
  readonly id: BrokerId;
  /**
   * The brokers that the cluster was begun with, the voters that group 0 was made with; the order is the
   * preference of its leader. Empty for a broker that joins an existing cluster.
   */
  readonly bootstrap: readonly BrokerId[];
  /** HOST:PORT for the other brokers, as far as this one was told; its own entry is what others are told. */
  readonly peerAddresses: ReadonlyMap<BrokerId, string>;
  /** HOST:PORT at which this broker listens for the others: what they are told when it has no entry above. */
  readonly peerAddress: string;
  readonly incarnation: string;
  /** HOST:PORT for clients. */
  readonly address: string;
  /** HOST:PORT for Kafka's clients; left out where this broker does not listen for them. */
  readonly kafkaAddress?: string | undefined;
  /** Left out where it does not listen for clients outside of its network. */
  readonly outside?: OutsideAddresses | undefined;
  /** Partitions of a topic that is created without a number; 1 where it is left out. */
  readonly defaultPartitions?: number | undefined;
  readonly rack: string;
  /** Users who may do everything. Rights hold where there are some; where it is left out everybody may do everything. */
  readonly admins?: readonly string[] | undefined;
  readonly tuning?: Partial<RaftTuning>;
  /** Whether preferred leaders get back what they should lead, and when; on, after 60 s, where it is left out. */
  readonly leaderBalance?: LeaderBalance | undefined;
  /** Pause between two passes of retention over all partitions; 60 s where it is left out. */
  readonly retentionCheckMs?: number | undefined;
  /** From the beginning of one scrub of all segments to that of the next; a day where it is left out. */
  readonly scrubPauseMs?: number | undefined;
  /** Bytes of the disk that are not for records; 256 MiB where it is left out. */
  readonly diskReserveBytes?: number | undefined;
  /** What its operator should see to, at the time that it is asked; nothing where it is left out. */
  readonly warnings?: (() => readonly string[]) | undefined;
  /** When the first of its certificates ends, in milliseconds since 1970; undefined without TLS. */
  readonly certificatesEndMs?: (() => number | undefined) | undefined;
}

/**
 * What the compressed records of a batch come to. Resolves with undefined where the codec is not at hand.
 *
 * @throws BellwetherError CORRUPT_RECORD_BATCH, RECORD_BATCH_TOO_LARGE
 */
export type Decompress = (records: Uint8Array, compression: number) => Promise<Uint8Array | undefined>;

/** Compresses the records of a batch; `compression` as the attributes of a batch have it. */
export type Compress = (
  records: Uint8Array,
) => Promise<{ readonly records: Uint8Array; readonly compression: number }>;

export interface BrokerParts {
  readonly clock: Clock;
  readonly journal: Journal;
  /** Bytes that may still be written to the journal's disk; where it is left out, only a failed write tells. */
  readonly freeBytes?: (() => Promise<number>) | undefined;
  readonly recovered: ReadonlyMap<GroupId, RecoveredGroup>;
  readonly transport: PeerTransport;
  /** Where it is left out, the broker sees no compressed records. */
  readonly decompress?: Decompress | undefined;
  /** Where it is left out, the rest of a compressed batch of which records are cleaned away is not compressed. */
  readonly compress?: Compress | undefined;
  /** Level `warn` is for what the operator should see; else `debug`. */
  readonly log: (
    message: string,
    facts?: Readonly<Record<string, unknown>>,
    level?: 'debug' | 'info' | 'warn',
  ) => void;
  /** Where it counts what it does; its own where it is left out. */
  readonly metrics?: BrokerMetrics | undefined;
  /** The broker cannot go on; the error says why. Called once. */
  readonly onFatal: (error: BellwetherError) => void;
  /** Whether the broker can take part in commits from now on; see readiness.ts. It begins with "no". */
  readonly onServing?: ((serving: boolean) => void) | undefined;
  /** How often group 0 takes a snapshot; as in cluster-log.ts where it is left out. */
  readonly snapshotSpacing?: SnapshotSpacing | undefined;
  /** Notes in the data folder which feature level is in force; see `DataDirectory.raiseFormat`. */
  readonly raiseFormat?: ((level: number) => Promise<void>) | undefined;
  /** Makes the core of each group; the production core where it is left out. */
  readonly newRaft?: RaftFactory | undefined;
}

export interface LeaderBalance {
  /** False: leaders stay where they are until somebody moves them. */
  readonly on: boolean;
  /** A broker that came back, or lost what it should lead, is left alone for this long; so is a new leader. */
  readonly coolDownMs: number;
}

export interface FeatureLevelOptions {
  /** Highest level that this broker says it knows; that of its release where it is left out. */
  readonly featureLevel?: number | undefined;
  /** How long every broker must have known a level before it is put in force; 10 minutes where it is left out. */
  readonly featureLevelDelayMs?: number | undefined;
  /** Release that this broker runs. */
  readonly version: string;
}

/** Makes a core, as its constructor does. */
export type RaftFactory = (...parts: ConstructorParameters<typeof Raft>) => Raft;
