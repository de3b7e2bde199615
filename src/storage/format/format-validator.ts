/**
 * Interface through which recovery validates the formats of entries and snapshots, which are opaque to the storage
 * layer.
 */
import type { RaftGroupId } from '../../raft/types.js';
import type { UnsupportedFormat } from '../../raft/unsupported-format.js';

/** Format validators. Each returns the unsupported format that it found, or undefined if the data is supported. */
export interface FormatValidator {
  readonly entry: (kind: number, payload: Uint8Array) => UnsupportedFormat | undefined;
  readonly snapshot: (group: RaftGroupId, data: Uint8Array) => UnsupportedFormat | undefined;
  /** Validates the state that a state machine stored in the checkpoint. */
  readonly machineState: (data: Uint8Array) => UnsupportedFormat | undefined;
}
