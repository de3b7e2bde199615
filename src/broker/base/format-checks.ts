/**
 * Pure functions that check whether this release supports the format of data that is read from disk or received
 * from a peer.
 *
 * The checks run before the data is used. Data in a newer format cannot be interpreted, so it is neither applied
 * nor truncated. Each check returns the first unsupported format that it finds. Detecting malformed data is left to
 * the decoders.
 */

import { checkClusterSnapshotFormat } from '../../cluster/cluster-snapshot.js';
import { checkCommandFormat } from '../../cluster/commands.js';
import { DELETE_RECORDS_VERSION } from '../../log/delete-records.js';
import {
  OFFSET_COMMIT_WITH_METADATA_VERSION,
  OFFSET_COMMIT_VERSION,
  OFFSET_DELETION_VERSION,
} from '../../log/offset-commit.js';
import { unknownPartitionCheckpoint } from '../../log/partition-checkpoint.js';
import { unknownPartitionSnapshot } from '../../log/partition-snapshot.js';
import { checkMembershipFormat } from '../../raft/membership.js';
import type { Message } from '../../raft/messages.js';
import { asRaftGroupId, ENTRY_KIND, type RaftGroupId } from '../../raft/types.js';
import { type UnsupportedFormat, checkFormatVersion } from '../../raft/unsupported-format.js';
import { BATCH_FIELD, BATCH_HEADER_BYTES, BATCH_MAGIC } from '../../records/batch-header.js';
import { checkBatchAttributes } from '../../records/batch-validate.js';
import type { FormatValidator } from '../../storage/format/format-validator.js';

const CLUSTER_GROUP = asRaftGroupId(0);
const KINDS = Object.values(ENTRY_KIND).join(', ');

/**
 * Returns the unsupported format of a log entry, if any. The check must stay cheap for record batches, because it
 * runs at startup for every batch in the journal.
 */
export function unsupportedEntryFormat(kind: number, payload: Uint8Array): UnsupportedFormat | undefined {
  switch (kind) {
    case ENTRY_KIND.RECORD_BATCH:
      return unsupportedBatchFormat(payload);
    case ENTRY_KIND.NOOP:
      return undefined;
    case ENTRY_KIND.COMMIT_OFFSETS:
      if (payload[0] === OFFSET_COMMIT_VERSION) return undefined;
      if (payload[0] === OFFSET_DELETION_VERSION) return undefined;
      return checkFormatVersion('an offset commit', payload[0], OFFSET_COMMIT_WITH_METADATA_VERSION);
    case ENTRY_KIND.CLUSTER_COMMAND:
      return checkCommandFormat(payload);
    case ENTRY_KIND.MEMBERSHIP:
      return checkMembershipFormat(payload);
    case ENTRY_KIND.DELETE_RECORDS:
      return checkFormatVersion('a delete-records command', payload[0], DELETE_RECORDS_VERSION);
    default:
      return { what: 'a log entry', found: `kind ${kind}`, known: `kinds ${KINDS}` };
  }
}

/** Returns the first unsupported format among the entries of an append message, if any. */
export function unsupportedFormatIn(message: Message): UnsupportedFormat | undefined {
  if (message.kind !== 'append') return undefined;
  for (const { kind, payload } of message.entries) {
    const unknown = unsupportedEntryFormat(kind, payload);
    if (unknown !== undefined) return unknown;
  }
  return undefined;
}

/** Returns the unsupported format of a state machine snapshot, if any. */
export function unsupportedSnapshotFormat(
  group: RaftGroupId,
  data: Uint8Array,
): UnsupportedFormat | undefined {
  return group === CLUSTER_GROUP ? checkClusterSnapshotFormat(data) : unknownPartitionSnapshot(data);
}

/**
 * Returns the unsupported format of the state machine state in a local checkpoint, if any. Only partitions store
 * such state.
 */
export function unsupportedMachineStateFormat(data: Uint8Array): UnsupportedFormat | undefined {
  return unknownPartitionCheckpoint(data);
}

/** Thrown when a snapshot received from the leader has a format that this release does not support. */
export class UnsupportedFormatError extends Error {
  readonly format: UnsupportedFormat;

  constructor(format: UnsupportedFormat) {
    super(`${format.what} has ${format.found}, but this release supports ${format.known}`);
    this.name = 'UnknownFormError';
    this.format = format;
  }
}

/** @throws UnsupportedFormatError if this release does not support the snapshot's format. */
export function checkSnapshotFormat(group: RaftGroupId, data: Uint8Array): void {
  const unknown = unsupportedSnapshotFormat(group, data);
  if (unknown !== undefined) throw new UnsupportedFormatError(unknown);
}

/** The format checks that the journal runs on all stored data during recovery. */
export const FORMAT_CHECKS: FormatValidator = {
  entry: unsupportedEntryFormat,
  snapshot: unsupportedSnapshotFormat,
  machineState: unsupportedMachineStateFormat,
};

/**
 * Returns the unsupported magic byte or attributes of a record batch, if any. A batch that is shorter than its
 * header is malformed, so it is not reported here.
 */
function unsupportedBatchFormat(batch: Uint8Array): UnsupportedFormat | undefined {
  if (batch.length < BATCH_HEADER_BYTES) return undefined;
  const magic = batch[BATCH_FIELD.MAGIC] ?? 0;
  if (magic !== BATCH_MAGIC) {
    return { what: 'a record batch', found: `magic ${magic}`, known: `magic ${BATCH_MAGIC}` };
  }
  const attributes = ((batch[BATCH_FIELD.ATTRIBUTES] ?? 0) << 8) | (batch[BATCH_FIELD.ATTRIBUTES + 1] ?? 0);
  if (checkBatchAttributes(attributes) === undefined) return undefined;
  return {
    what: 'a record batch',
    found: `attributes ${attributes}`,
    known: 'only the Kafka compression codecs',
  };
}
