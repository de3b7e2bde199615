/** The tuning constants of produce overload control. */

import { BATCH_BYTES_MAX } from '../../base/limits.js';
import { DEFAULT_RAFT_TUNING } from '../../raft/config.js';

const KIB = 1_024;
const MIB = 1_024 * KIB;

export const PRODUCE_LIMITS = {
  /** Minimum size of the produce window. */
  windowBytesMin: 4 * MIB,
  /** Maximum size of the produce window. The `produce` memory budget limits the real size of its batches. */
  windowBytesMax: 2_048 * MIB,
  /**
   * Added to a batch's size in the window and in a stream's backlog. It represents the CPU time that every batch
   * needs, so that a window of small batches takes about as long to commit as a window of large batches.
   */
  batchCostBytes: 128 * KIB,
  /** Added to a batch's size in the `produce` memory budget, for the objects that track the request. */
  batchMemoryBytes: KIB,
  /** Uncommitted bytes above which a partition's writes wait, so that one more batch still fits in Raft's limit. */
  partitionBytesMax: DEFAULT_RAFT_TUNING.uncommittedBytesMax - BATCH_BYTES_MAX,
  /** A partition is stalled if a batch is uncommitted for `stallMsMin + stallLatencyFactor * base commit latency`. */
  stallMsMin: 200,
  stallLatencyFactor: 3,
  /** Interval between checks for stalled partitions and lost leaderships. No timer runs on an idle broker. */
  checkIntervalMs: 50,
  /** Bytes without a response at which a produce stream is paused. */
  streamBytesMax: 4 * MIB,
  /** Requests without a response at which a produce stream is paused. */
  streamRequestsMax: 1_000,
  /** Cost of a stream's waiting batches at which the stream is paused while the broker is overloaded. */
  streamBacklogBytesMax: MIB,
  /** Fraction of the memory budget above which every stream with a request in flight is paused. */
  pauseFraction: 1 / 2,
  /** Fraction of the memory budget that is reserved for clients that hold less than `lightClientBytes`. */
  reservedFraction: 1 / 8,
  lightClientBytes: MIB,
} as const;

/** Returns the amount that a batch counts in the produce window and in a stream's backlog. */
export function costOf(batch: Uint8Array): number {
  return batch.length + PRODUCE_LIMITS.batchCostBytes;
}
