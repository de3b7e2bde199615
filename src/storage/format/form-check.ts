/** Port to what knows the contents of entries and snapshots, which are opaque to storage. */
import type { GroupId } from '../../raft/types.js';
import type { UnknownForm } from '../../raft/unknown-form.js';

/** Each says what of a form this release does not know; undefined when it knows all of it. */
export interface FormCheck {
  readonly entry: (kind: number, payload: Uint8Array) => UnknownForm | undefined;
  readonly snapshot: (group: GroupId, data: Uint8Array) => UnknownForm | undefined;
  /** What a state machine left in the checkpoint. */
  readonly machineState: (data: Uint8Array) => UnknownForm | undefined;
}
