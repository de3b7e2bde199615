/**
 * Interface through which recovery validates the formats of entries and snapshots, which are opaque to the storage
 * layer.
 */
import type { GroupId } from '../../raft/types.js';
import type { UnknownForm } from '../../raft/unknown-form.js';

/** Format validators. Each returns the unsupported format that it found, or undefined if the data is supported. */
export interface FormCheck {
  readonly entry: (kind: number, payload: Uint8Array) => UnknownForm | undefined;
  readonly snapshot: (group: GroupId, data: Uint8Array) => UnknownForm | undefined;
  /** Validates the state that a state machine stored in the checkpoint. */
  readonly machineState: (data: Uint8Array) => UnknownForm | undefined;
}
