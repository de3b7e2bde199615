/** What the logs of all groups of one journal share. */
import type { SegmentAccess } from './cold-entries.js';
import type { PayloadCache } from './payload-cache.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { GroupId } from '../../raft/types.js';
import type { DamagedSegmentError } from '../format/damaged-segment-error.js';

export interface GroupLogContext {
  readonly cache: PayloadCache;
  /** Told of a read that failed or came back damaged: the disk can no longer be trusted. */
  readonly onReadFailed: (error: BellwetherError) => void;
  /** Has a damaged stretch of a segment mended. Rejects with `damage`, or another reason, when it cannot be. */
  readonly mend: (group: GroupId, damage: DamagedSegmentError) => Promise<void>;
  /** Undefined where nothing is ever copied into segments. */
  readonly segments?: SegmentAccess;
}
