/**
 * Pure functions that check whether this release supports a data format. They apply to data read from disk or
 * received from a peer.
 *
 * The checks run before the data is used. The broker cannot interpret data in a newer format, so it neither applies
 * nor truncates that data. Each check returns the first unsupported format that it finds. The decoders, not these
 * checks, detect malformed data.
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
 * Checks a log entry's format. Returns a description of the format if it is unsupported. The check must stay cheap
 * for record batches, because it runs at startup for every batch in the journal.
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

/**
 * Checks the entries of an AppendEntries message. Returns the first unsupported format, or undefined if all formats
 * are supported.
 */
export function unsupportedFormatIn(message: Message): UnsupportedFormat | undefined {
  if (message.kind !== 'append') return undefined;
  for (const { kind, payload } of message.entries) {
    const unknown = unsupportedEntryFormat(kind, payload);
    if (unknown !== undefined) return unknown;
  }
  return undefined;
}

/** Checks the format of a state machine snapshot. Returns a description of the format if it is unsupported. */
export function unsupportedSnapshotFormat(
  group: RaftGroupId,
  data: Uint8Array,
): UnsupportedFormat | undefined {
  return group === CLUSTER_GROUP ? checkClusterSnapshotFormat(data) : unknownPartitionSnapshot(data);
}

/**
 * Checks the format of a partition's state in a local checkpoint. Returns a description of the format if it is
 * unsupported. Only partitions store state machine data in checkpoints.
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
 * Checks the magic byte and attributes of a record batch. Returns a description of the format if it is unsupported.
 * A batch with a truncated header is malformed rather than unsupported, so this check ignores it.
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
