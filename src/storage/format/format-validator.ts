/**
 * Interface that recovery uses to validate the formats of entries and snapshots. The storage layer does not
 * interpret these payloads itself.
 */
import type { RaftGroupId } from '../../raft/types.js';
import type { UnsupportedFormat } from '../../raft/unsupported-format.js';

/**
 * Format validation functions. Each function returns a description of the unsupported format, or undefined if the
 * format is supported.
 */
export interface FormatValidator {
  readonly entry: (kind: number, payload: Uint8Array) => UnsupportedFormat | undefined;
  readonly snapshot: (group: RaftGroupId, data: Uint8Array) => UnsupportedFormat | undefined;
  /** Validates the state that a state machine stored in the checkpoint. */
  readonly machineState: (data: Uint8Array) => UnsupportedFormat | undefined;
}
