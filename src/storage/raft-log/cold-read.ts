/**
 * Reads entries from the journal after they have been evicted from the payload cache. Reads of nearby frames are
 * coalesced, and every frame is validated.
 */
import type { EntrySlot } from './entry-slot.js';
import {
  checkedPayload,
  decodeFrameHeader,
  emptyFrameHeader,
  FRAME_TYPE,
  frameBytes,
} from '../format/journal-frame.js';
import type { JournalFile } from '../format/journal-file.js';
import { storageCorrupt } from '../fs/storage-errors.js';
import { asLogIndex, type Entry, type RaftGroupId, type LogIndex } from '../../raft/types.js';
import { invariant } from '../../base/invariant.js';

/** Maximum size of one read, unless a single frame is larger. */
const RUN_BYTES_MAX = 1024 * 1024;
/**
 * Maximum gap between two frames that are coalesced into one read. The gap contains the frames of other Raft
 * groups.
 */
const GAP_BYTES_MAX = 4096;

/** A byte range of a journal file that contains consecutive entries. Each range is loaded with a single read. */
export interface ColdRun {
  readonly file: JournalFile;
  /** Start position in `file`. */
  readonly position: number;
  readonly bytes: number;
  /** Index of the first slot in the run. The run covers the slots in [from, to). */
  readonly from: number;
  readonly to: number;
}

/** Plans the disk reads for the uncached slots. A slot is uncached if its element in `entries` is undefined. */
export function planColdRuns(
  slots: readonly EntrySlot[],
  entries: readonly (Entry | undefined)[],
): ColdRun[] {
  const runs: ColdRun[] = [];
  for (let i = 0; i < slots.length; i++) {
    if (entries[i] !== undefined) continue;
    const run = coldRunFrom(slots, entries, i);
    runs.push(run);
    i = run.to - 1;
  }
  return runs;
}

function coldRunFrom(
  slots: readonly EntrySlot[],
  entries: readonly (Entry | undefined)[],
  from: number,
): ColdRun {
  const first = slots[from];
  invariant(
    first?.file !== undefined,
    'an entry that was evicted from the cache must have a position in a journal file',
  );
  const { file, position } = first;
  let end = position + frameBytes(first.payloadBytes);
  let to = from + 1;
  for (; to < slots.length && entries[to] === undefined; to++) {
    const slot = slots[to];
    if (slot?.file !== file) break;
    const slotEnd = slot.position + frameBytes(slot.payloadBytes);
    if (slot.position > end + GAP_BYTES_MAX || slotEnd - position > RUN_BYTES_MAX) break;
    end = slotEnd;
  }
  return { file, position, bytes: end - position, from, to };
}

/**
 * Decodes the entries of a run from the bytes read. The payloads are views of `bytes`.
 *
 * @param firstIndex Log index of `slots[0]`.
 * @throws STORAGE_CORRUPT if a frame is invalid or is not the expected entry.
 */
export function decodeColdRun(
  run: ColdRun,
  bytes: Buffer,
  group: RaftGroupId,
  slots: readonly EntrySlot[],
  firstIndex: LogIndex,
): Entry[] {
  const header = emptyFrameHeader();
  return slots.slice(run.from, run.to).map((slot, i) => {
    const index = asLogIndex(firstIndex + run.from + i);
    const at = slot.position - run.position;
    const intact =
      decodeFrameHeader(bytes, at, header, run.file.seed) &&
      header.type === FRAME_TYPE.ENTRY &&
      header.group === group &&
      header.index === index &&
      header.term === slot.term;
    const payload = intact ? checkedPayload(bytes, at, header) : undefined;
    if (payload === undefined) {
      throw storageCorrupt(
        run.file.path,
        slot.position,
        `entry ${index} of Raft group ${group} is missing or invalid`,
      );
    }
    return { index, term: slot.term, kind: slot.kind, payload };
  });
}
