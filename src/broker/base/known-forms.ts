/**
 * Whether this release knows the form of what stands on a disk or comes from another broker. Pure.
 *
 * Asked before anything acts on it: of a later form nobody can tell what it means, so it is neither applied nor cut.
 * Told is the first thing that is not known; bytes that no release can have written are the matter of the decoders.
 */

import { unknownClusterSnapshot } from '../../cluster/cluster-snapshot.js';
import { unknownCommand } from '../../cluster/commands.js';
import { DELETE_RECORDS_VERSION } from '../../log/delete-records.js';
import {
  NOTED_COMMIT_VERSION,
  OFFSET_COMMIT_VERSION,
  OFFSET_DELETION_VERSION,
} from '../../log/offset-commit.js';
import { unknownPartitionCheckpoint } from '../../log/partition-checkpoint.js';
import { unknownPartitionSnapshot } from '../../log/partition-snapshot.js';
import { unknownMembership } from '../../raft/membership.js';
import type { Message } from '../../raft/messages.js';
import { asGroupId, ENTRY_KIND, type GroupId } from '../../raft/types.js';
import { type UnknownForm, unknownVersion } from '../../raft/unknown-form.js';
import { BATCH_FIELD, BATCH_HEADER_BYTES, BATCH_MAGIC } from '../../records/batch-header.js';
import { refuseFeatures } from '../../records/batch-validate.js';
import type { FormCheck } from '../../storage/format/form-check.js';

const CLUSTER_GROUP = asGroupId(0);
const KINDS = Object.values(ENTRY_KIND).join(', ');

/** Of an entry of any group's log. Cheap for record batches: a start asks it for each one in the journal. */
export function unknownForm(kind: number, payload: Uint8Array): UnknownForm | undefined {
  switch (kind) {
    case ENTRY_KIND.RECORD_BATCH:
      return unknownBatch(payload);
    case ENTRY_KIND.NOOP:
      return undefined;
    case ENTRY_KIND.COMMIT_OFFSETS:
      if (payload[0] === OFFSET_COMMIT_VERSION) return undefined;
      if (payload[0] === OFFSET_DELETION_VERSION) return undefined;
      return unknownVersion('a committed offset', payload[0], NOTED_COMMIT_VERSION);
    case ENTRY_KIND.CLUSTER_COMMAND:
      return unknownCommand(payload);
    case ENTRY_KIND.MEMBERSHIP:
      return unknownMembership(payload);
    case ENTRY_KIND.DELETE_RECORDS:
      return unknownVersion('a deletion of records', payload[0], DELETE_RECORDS_VERSION);
    default:
      return { what: 'an entry', found: `kind ${kind}`, known: `kinds ${KINDS}` };
  }
}

/** Of what a leader sends: the first of its entries that this release does not know. */
export function unknownFormIn(message: Message): UnknownForm | undefined {
  if (message.kind !== 'append') return undefined;
  for (const { kind, payload } of message.entries) {
    const unknown = unknownForm(kind, payload);
    if (unknown !== undefined) return unknown;
  }
  return undefined;
}

/** Of the data of a snapshot: what the group's state machine had come to. */
export function unknownSnapshot(group: GroupId, data: Uint8Array): UnknownForm | undefined {
  return group === CLUSTER_GROUP ? unknownClusterSnapshot(data) : unknownPartitionSnapshot(data);
}

/** Of what a state machine leaves in a checkpoint for a restart of its own broker. Only partitions do. */
export function unknownMachineState(data: Uint8Array): UnknownForm | undefined {
  return unknownPartitionCheckpoint(data);
}

/** Thrown where a snapshot that a leader has sent turns out to be of a later form. */
export class UnknownFormError extends Error {
  readonly form: UnknownForm;

  constructor(form: UnknownForm) {
    super(`${form.what} has ${form.found}; this release knows ${form.known}`);
    this.name = 'UnknownFormError';
    this.form = form;
  }
}

/** @throws UnknownFormError for one that this release does not know. */
export function checkSnapshotForm(group: GroupId, data: Uint8Array): void {
  const unknown = unknownSnapshot(group, data);
  if (unknown !== undefined) throw new UnknownFormError(unknown);
}

/** For the journal, which looks at all that it holds before a broker starts on it. */
export const KNOWN_FORMS: FormCheck = {
  entry: unknownForm,
  snapshot: unknownSnapshot,
  machineState: unknownMachineState,
};

/** A batch that is shorter than its header is of no version. */
function unknownBatch(batch: Uint8Array): UnknownForm | undefined {
  if (batch.length < BATCH_HEADER_BYTES) return undefined;
  const magic = batch[BATCH_FIELD.MAGIC] ?? 0;
  if (magic !== BATCH_MAGIC) {
    return { what: 'a record batch', found: `magic ${magic}`, known: `magic ${BATCH_MAGIC}` };
  }
  const attributes = ((batch[BATCH_FIELD.ATTRIBUTES] ?? 0) << 8) | (batch[BATCH_FIELD.ATTRIBUTES + 1] ?? 0);
  if (refuseFeatures(attributes) === undefined) return undefined;
  return {
    what: 'a record batch',
    found: `attributes ${attributes}`,
    known: 'the codecs of Kafka',
  };
}
