/**
 * Determines which entries log compaction must retain regardless of record keys. A replica that replays the
 * compacted log must arrive at the same committed offsets, producer state and log end offset. Performs no I/O.
 */

import { type Entry, ENTRY_KIND } from '../raft/types.js';
import { type BatchHeader, endOffsetOf } from '../records/batch-header.js';
import { decodeDeleteRecords } from './delete-records.js';
import { decodeOffsetCommit } from './offset-commit.js';
import type { PartitionLog } from './partition-log.js';

/** Returns whether log compaction must retain a committed entry that contains no records. */
export function isNeeded(log: PartitionLog, { kind, payload }: Entry): boolean {
  switch (kind) {
    case ENTRY_KIND.NOOP:
      return false;
    case ENTRY_KIND.COMMIT_OFFSETS: {
      const { group, offset, generation, committedAtMs, deletes } = decodeOffsetCommit(payload);
      const stored = log.committedOffset(group);
      const isStored =
        stored?.offset === offset &&
        stored.generation === generation &&
        stored.committedAtMs === committedAtMs;
      return deletes === true || isStored;
    }
    case ENTRY_KIND.DELETE_RECORDS:
      return decodeDeleteRecords(payload).beforeOffset >= log.logStartOffset;
    case ENTRY_KIND.RECORD_BATCH:
    case ENTRY_KIND.MEMBERSHIP:
    case ENTRY_KIND.CLUSTER_COMMAND:
      return true;
  }
}

/**
 * Returns whether log compaction must retain a committed batch that has no records left. As in Kafka, an empty
 * batch is retained if it determines the log end offset or is needed to deduplicate an idempotent producer's
 * retries.
 */
export function isNeededEmpty(log: PartitionLog, header: BatchHeader): boolean {
  if (endOffsetOf(header) >= log.highWatermark) return true;
  const known = log.producers.committed.get(header.producerId);
  return known?.batches.some(({ baseOffset }) => baseOffset === header.baseOffset) ?? false;
}
