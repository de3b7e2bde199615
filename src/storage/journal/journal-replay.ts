/**
 * Replays the journal's frames in order to rebuild each Raft group's log and hard state (term, vote and commit
 * index).
 */
import { InvariantError } from '../../base/invariant.js';
import {
  asRaftGroupId,
  asLogIndex,
  asTerm,
  type EntryKind,
  type RaftGroupId,
  type HardState,
  INITIAL_HARD_STATE,
} from '../../raft/types.js';
import type { UnsupportedFormat } from '../../raft/unsupported-format.js';
import { EntrySlot } from '../raft-log/entry-slot.js';
import type { FormatValidator } from '../format/format-validator.js';
import type { GroupLogContext } from '../raft-log/group-log-context.js';
import { GroupLog } from '../raft-log/group-log.js';
import type { JournalFile } from '../format/journal-file.js';
import { FRAME_TYPE, type FrameHeader } from '../format/journal-frame.js';
import { decodeSnapshotPayload, unknownSnapshotPayload } from '../format/snapshot-frame.js';
import { unsupportedFormatError, storageCorrupt } from '../fs/storage-errors.js';
import type { MachineState, StoredGroup } from '../segments/stored-group.js';

/** The recovered state of one Raft group. */
export interface RecoveredGroup {
  readonly hardState: HardState;
  readonly log: GroupLog;
  /** State of the group's state machine at the last checkpoint. */
  readonly machine?: MachineState | undefined;
}

const utf8 = new TextDecoder();

export class JournalReplay {
  readonly groups = new Map<RaftGroupId, RecoveredGroup>();
  readonly #context: GroupLogContext;
  readonly #validator: FormatValidator | undefined;

  /** @param stored The Raft groups loaded from the checkpoint. */
  constructor(context: GroupLogContext, stored: Iterable<StoredGroup> = [], validator?: FormatValidator) {
    this.#context = context;
    this.#validator = validator;
    for (const found of stored) {
      const { group, hardState, machine } = found;
      this.groups.set(group, { hardState, log: GroupLog.stored(found, context), machine });
    }
  }

  /**
   * Applies one frame that has passed its CRC checks.
   *
   * @throws STORAGE_CORRUPT if the frame is inconsistent with the earlier frames. `Journal.submit` never writes an
   * inconsistent frame, so data is either missing or from another journal.
   * @throws DATA_DIRECTORY_UNUSABLE if the payload has an unsupported format.
   */
  apply(file: JournalFile, header: Readonly<FrameHeader>, payload: Buffer, position: number): void {
    const group = asRaftGroupId(header.group);
    const unknown = this.#unknownIn(group, header, payload);
    if (unknown !== undefined) throw unsupportedFormatError(file.path, unknown);
    if (header.type === FRAME_TYPE.DROP_GROUP) {
      this.groups.delete(group);
      return;
    }
    const before = this.groups.get(group) ?? {
      hardState: INITIAL_HARD_STATE,
      log: new GroupLog(group, this.#context),
    };
    const reject = (what: string): never => {
      throw storageCorrupt(file.path, position, `Raft group ${group}: ${what}`);
    };
    if (header.type === FRAME_TYPE.HARD_STATE) {
      const hardState = hardStateAfter(before, header, payload, reject);
      this.groups.set(group, { ...before, hardState });
    } else if (header.type === FRAME_TYPE.SNAPSHOT) {
      const hardState = applySnapshot(before, header, payload, reject);
      this.groups.set(group, { ...before, hardState });
    } else {
      checkEntry(before, header, reject);
      const { kind, index, term } = header;
      const slot = EntrySlot.stored(asTerm(term), kind as EntryKind, payload.length, file, position);
      try {
        before.log.restore(asLogIndex(index), slot, payload);
      } catch (error) {
        if (!(error instanceof InvariantError)) throw error;
        reject(`entry ${index} is not a valid membership: ${error.message}`);
      }
    }
  }

  #unknownIn(
    group: RaftGroupId,
    { type, kind }: Readonly<FrameHeader>,
    payload: Buffer,
  ): UnsupportedFormat | undefined {
    if (type === FRAME_TYPE.ENTRY) return this.#validator?.entry(kind, payload);
    return type === FRAME_TYPE.SNAPSHOT ? unknownSnapshotPayload(group, payload, this.#validator) : undefined;
  }
}

type Reject = (what: string) => never;

function hardStateAfter(
  { hardState, log }: RecoveredGroup,
  header: Readonly<FrameHeader>,
  payload: Buffer,
  reject: Reject,
): HardState {
  const term = asTerm(header.term);
  const commit = asLogIndex(header.index);
  if (term < hardState.term) reject(`the term decreases from ${hardState.term} to ${term}`);
  if (commit > log.lastIndex) reject(`commit index ${commit} is beyond the last entry ${log.lastIndex}`);
  if (commit < log.firstIndex - 1) reject(`commit index ${commit} is below the snapshot index`);
  return { term, votedFor: header.kind === 0 ? undefined : utf8.decode(payload), commit };
}

function checkEntry({ hardState, log }: RecoveredGroup, header: Readonly<FrameHeader>, reject: Reject): void {
  const { index, term } = header;
  if (index === 0 || index > log.lastIndex + 1) {
    reject(`entry ${index} cannot follow entry ${log.lastIndex}`);
  }
  if (index <= hardState.commit) reject(`entry ${index} overwrites a committed entry`);
  if (term > hardState.term)
    reject(`entry ${index} has a term higher than the current term ${hardState.term}`);
  if (term < log.termAt(asLogIndex(index - 1))) reject(`the term decreases at entry ${index}`);
}

/** Replays a SNAPSHOT frame with the same rules that `GroupLog.install` applied when the frame was written. */
function applySnapshot(
  { hardState, log }: RecoveredGroup,
  header: Readonly<FrameHeader>,
  payload: Buffer,
  reject: Reject,
): HardState {
  const term = asTerm(header.term);
  const index = asLogIndex(header.index);
  const parts = decodeSnapshotPayload(payload);
  if (parts === undefined) return reject(`the snapshot at index ${index} is malformed`);
  if (term > hardState.term) reject(`the snapshot at index ${index} has a term higher than the current term`);
  const snapshot = { index, term, ...parts };
  const conflict = log.snapshotConflict(snapshot);
  if (conflict !== undefined) reject(conflict);
  const replacedLog = log.restoreSnapshot(snapshot);
  if (replacedLog && index <= hardState.commit) {
    reject(`the snapshot at index ${index} overwrites a committed entry`);
  }
  return { ...hardState, commit: asLogIndex(Math.max(hardState.commit, index)) };
}
