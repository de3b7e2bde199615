/** The dependencies shared by the logs of all Raft groups in a journal. */
import type { SegmentAccess } from './cold-entries.js';
import type { PayloadCache } from './payload-cache.js';
import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { RaftGroupId } from '../../raft/types.js';
import type { CorruptSegmentError } from '../format/corrupt-segment-error.js';

export interface GroupLogContext {
  readonly cache: PayloadCache;
  /** Called when a read fails or returns corrupt journal data. Either case is a fatal storage error. */
  readonly onReadFailed: (error: BellwetherError) => void;
  /**
   * Repairs a corrupt segment range. Rejects if the repair fails, with either the original corruption error or the
   * error from the repair.
   */
  readonly repairSegment: (group: RaftGroupId, corruption: CorruptSegmentError) => Promise<void>;
  /** Access to segments, or undefined if entries are never copied into segments. */
  readonly segments?: SegmentAccess;
}
