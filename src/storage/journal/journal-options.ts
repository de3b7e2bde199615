/** Configuration options and listener callbacks of the journal. */
import type { FileSystem } from '../fs/file-system.js';
import type { FormatValidator } from '../format/format-validator.js';
import type { MachineState } from '../segments/stored-group.js';
import type { Scheduling } from '../../base/task-steps.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { RaftGroupId } from '../../raft/types.js';
import type { CorruptSegmentError } from '../format/corrupt-segment-error.js';

/** Called when a journal write starts. The returned function is called when the write is durable. */
export type TimeWrite = (bytes: number) => () => void;

export interface JournalOptions {
  readonly fileSystem: FileSystem;
  /** Directory that contains only the journal's files. Created if it is missing. */
  readonly directory: string;
  /** Directory for segments, created on demand. Defaults to `segments` next to the journal directory. */
  readonly segmentsDirectory?: string;
  /** UUID of the data directory. Files with a different incarnation are rejected. */
  readonly incarnation: string;
  /**
   * Validator that rejects entries and snapshots in unsupported formats during recovery. If omitted, formats are
   * not checked.
   */
  readonly formatValidator?: FormatValidator;
  /**
   * Target size of a journal file. The journal rolls to a new file after a write batch reaches or exceeds this
   * size. Defaults to 64 MiB.
   */
  readonly fileBytes?: number;
  /** Upper limit on the segment size, regardless of the size configured for a Raft group. Defaults to 2 GiB. */
  readonly segmentBytes?: number;
  /**
   * Checkpoint interval, measured in full journal files copied into segments. A restart replays the files copied
   * since the last checkpoint. Defaults to 2.
   */
  readonly checkpointFiles?: number;
  /** Number of zero bytes to preallocate in a journal file at a time. Defaults to 1 MiB. */
  readonly preallocateBytes?: number;
  /**
   * Capacity of the payload cache that all Raft groups share. A large payload counts as a multiple of its size.
   * Defaults to 64 MiB.
   */
  readonly cacheBytes?: number;
  /**
   * Disk space to reserve in the `ballast` file, which is stored next to the journal directory. Defaults to 0
   * (disabled).
   */
  readonly ballastBytes?: number;
  /** Backoff function for retrying a write that failed because the disk is full. Defaults to a delay of 250 ms. */
  readonly roomRetry?: () => Promise<void>;
  /** Resolves when the next update of the journal's end mark is due. Defaults to a delay of one second. */
  readonly markPause?: () => Promise<void>;
  /**
   * The scheduler that runs the journal's background work: sealing, checkpoints and segment checks. If omitted,
   * that work yields to the event loop only during disk I/O.
   */
  readonly scheduling?: Scheduling;
  /** Optional hook that measures the latency of journal writes. */
  readonly timeWrite?: TimeWrite | undefined;
  /**
   * Maximum number of bytes that may be submitted but not yet durable. Exceeding the limit is an invariant
   * violation. Defaults to 512 MiB.
   */
  readonly pendingBytesMax?: number;
}

/** Callbacks of the journal. They are called asynchronously, never from within `submit`. */
export interface JournalListener {
  /**
   * Called when all submissions up to `sequence` are durable. `sequence` increases with each call, and one call can
   * cover several submissions.
   */
  onDurable(sequence: number): void;
  /** Called at most once, after a fatal storage error. No further submissions become durable. */
  onFailed(error: BellwetherError): void;
  /**
   * Repairs a corrupt segment range with `GroupLog.repair`, and rejects if the repair fails. If this callback is
   * omitted, segments are never repaired.
   */
  repairSegment?(group: RaftGroupId, corruption: CorruptSegmentError): Promise<void>;
  /** Returns the state of a Raft group's state machine for a checkpoint, or undefined if it is unavailable. */
  machineState?(group: RaftGroupId): MachineState | undefined;
  /** Returns the target segment size of a Raft group, or undefined for the default of 64 MiB. */
  segmentBytes?(group: RaftGroupId): number | undefined;
  /**
   * Returns whether a full journal file may be hard-linked as a segment of the Raft group. If this callback is
   * omitted, entries are always copied.
   */
  mayKeepFiles?(group: RaftGroupId): boolean;
}
