/**
 * Repairs corrupt segments of a Raft group in place. A corrupt Raft entry is fetched from another replica. A
 * corrupt index entry is replaced with a copy of the preceding index entry. A repaired frame has the same size as
 * the original, so no other data has to move.
 */
import type { SegmentAccess } from './cold-entries.js';
import { frameBytes } from '../format/journal-frame.js';
import {
  decodeIndexEntry,
  encodeIndexEntry,
  type FrameLocation,
  indexPath,
  INDEX_ENTRY_BYTES,
  type Segment,
  segmentPath,
} from '../format/segment.js';
import { segmentFrame } from '../segments/segment-frame.js';
import { attempt, errnoOf } from '../fs/storage-errors.js';
import type { StoredLog } from '../segments/stored-log.js';
import { TaskSteps } from '../../base/task-steps.js';
import { asLogIndex, type Entry, type LogIndex } from '../../raft/types.js';
import { CorruptSegmentError } from '../format/corrupt-segment-error.js';

/** Maximum number of bytes to check in one repair step, unless a single frame is larger. */
const STEP_BYTES = 1_048_576;

/** Repaired bytes to write at `position`. */
interface Patch {
  readonly frame: Buffer;
  readonly position: number;
}

/**
 * Fetches committed entries from another replica, starting at `from`. Resolves with at least one entry, or rejects
 * if no replica can provide the entry at `from`.
 */
export type EntryFetch = (from: LogIndex) => Promise<readonly Entry[]>;

export class SegmentRepair {
  readonly #access: SegmentAccess;
  readonly #stored: StoredLog;

  constructor(access: SegmentAccess, stored: StoredLog) {
    this.#access = access;
    this.#stored = stored;
  }

  /**
   * Checks a range of a segment's entries, starting at `start`, and repairs the corrupt entries. If a repair fails
   * after an earlier repair succeeded, the range ends before the failed entry.
   *
   * @returns The start of the next range, or undefined at the end of the segment.
   * @throws CorruptSegmentError if the first corrupt entry is unavailable or the fetched entry does not fit.
   * @throws STORAGE_FAILED, or any error from `fetch`.
   */
  async entries(
    segment: Segment,
    start: FrameLocation,
    fetch: EntryFetch,
  ): Promise<FrameLocation | undefined> {
    if (segment.isRemoved) return undefined;
    const path = segmentPath(this.#stored.directory, segment);
    const left = segment.bytes - start.position;
    let bytes = await this.#read(path, start.position, Math.min(STEP_BYTES, left));
    const first = this.#stored.frameAt(segment, bytes, 0, start);
    if (typeof first === 'number') bytes = await this.#read(path, start.position, first);
    const patches: Patch[] = [];
    let fetched: readonly Entry[] = [];
    let { index } = start;
    let at = 0;
    const steps = new TaskSteps(this.#access.scheduling);
    while (at < bytes.length) {
      if (steps.isDue()) await steps.next();
      if (index > segment.last) break;
      const place = { index, position: start.position + at };
      const found = this.#stored.frameAt(segment, bytes, at, place);
      if (typeof found === 'number') break;
      if (found === undefined) {
        const next = await this.#skipOtherFrames(segment, bytes, place, at);
        if (next !== undefined) {
          at = next - start.position;
          continue;
        }
        if (!fetched.some((entry) => entry.index === index)) fetched = await fetch(index);
        const entry = fetched.find((other) => other.index === index);
        const { group } = this.#stored;
        const frame = entry && segmentFrame(entry, { group, seed: this.#stored.seedOf(segment) });
        if (frame === undefined || frame.length > left - at) {
          if (patches.length > 0) break;
          const what = entry
            ? `entry ${index} from another replica does not fit in the segment`
            : `entry ${index} is not currently available from any other replica`;
          throw new CorruptSegmentError(path, what, segment, place);
        }
        patches.push({ frame, position: place.position });
        at += frame.length;
      } else {
        at += frameBytes(found.payload.length);
        ({ index } = found);
      }
      index = asLogIndex(index + 1);
    }
    await this.#write(path, segment, patches);
    return at < left && index <= segment.last ? { index, position: start.position + at } : undefined;
  }

  /**
   * Repairs a segment's sparse index. Each corrupt index entry is replaced with a copy of the preceding index
   * entry, so affected reads start slightly earlier in the segment.
   *
   * @returns The location where a scan for the Raft entries at or after `from` should start.
   * @throws STORAGE_FAILED
   */
  async indexEntries(segment: Segment, from: LogIndex): Promise<FrameLocation> {
    const { seed } = this.#stored;
    const path = this.#indexPath(segment);
    const bytes = await this.#read(path, 0, segment.indexBytes);
    let before = encodeIndexEntry({ index: segment.first, position: 0, offset: 0, maxTimestampMs: 0 }, seed);
    let start: FrameLocation = { index: segment.first, position: 0 };
    let isCorrupt = false;
    const steps = new TaskSteps(this.#access.scheduling);
    for (let at = 0; at < bytes.length; at += INDEX_ENTRY_BYTES) {
      if (steps.isDue()) await steps.next();
      const indexEntry = decodeIndexEntry(bytes, at, seed);
      if (indexEntry === undefined) {
        before.copy(bytes, at);
        isCorrupt = true;
      } else if (indexEntry.index <= from)
        start = { index: asLogIndex(indexEntry.index), position: indexEntry.position };
      before = bytes.subarray(at, at + INDEX_ENTRY_BYTES);
    }
    if (!isCorrupt) return start;
    await this.#write(path, segment, [{ frame: bytes, position: 0 }]);
    this.#access.indexCache.evict(segment);
    return start;
  }

  /**
   * Skips the frames of other Raft groups in a hard-linked journal file, like `StoredLog.skipOtherFrames`.
   *
   * @throws CorruptSegmentError if the Raft group of a corrupt frame cannot be determined. Repairing that frame
   * could overwrite another group's data.
   */
  async #skipOtherFrames(
    segment: Segment,
    bytes: Buffer,
    place: FrameLocation,
    at: number,
  ): Promise<number | undefined> {
    const next = this.#stored.skipOtherFrames(segment, undefined, bytes, place, at);
    const isOurs = segment.journal === undefined || this.#stored.hasHeaderOf(place.index, segment, bytes, at);
    if (next !== undefined || isOurs) return next;
    const indexEntries = await this.#read(this.#indexPath(segment), 0, segment.indexBytes);
    if (hasRepairedIndexEntry(indexEntries)) {
      const text = `the position of entry ${place.index} cannot be determined`;
      throw new CorruptSegmentError(segmentPath(this.#stored.directory, segment), text, segment, place);
    }
    return this.#stored.skipOtherFrames(segment, indexEntries, bytes, place, at);
  }

  #indexPath(segment: Segment): string {
    return indexPath(this.#stored.directory, segment);
  }

  /**
   * Reads a byte range of a file. If the read fails with EIO, returns zeros. Bytes beyond the end of the file are
   * also returned as zeros.
   */
  async #read(path: string, position: number, bytes: number): Promise<Buffer> {
    const into = Buffer.alloc(bytes);
    await attempt('read', path, async () => {
      try {
        await this.#access.fileSystem.readAt(path, into, position);
      } catch (error) {
        if (errnoOf(error) !== 'EIO') throw error;
        into.fill(0);
      }
    });
    return into;
  }

  async #write(path: string, segment: Segment, patches: readonly Patch[]): Promise<void> {
    if (patches.length === 0 || segment.isRemoved) return;
    const file = await attempt('open', path, () => this.#access.fileSystem.open(path, { create: false }));
    try {
      for (const { frame, position } of patches) {
        await attempt('write', path, () => file.write([frame], position));
      }
      await attempt('fdatasync', path, () => file.sync());
    } finally {
      await attempt('close', path, () => file.close());
    }
  }
}

/**
 * Returns whether a segment index has been repaired. A repair by `SegmentRepair.indexEntries` leaves a duplicate
 * index entry.
 */
function hasRepairedIndexEntry(indexEntries: Buffer): boolean {
  for (let at = INDEX_ENTRY_BYTES; at < indexEntries.length; at += INDEX_ENTRY_BYTES) {
    if (indexEntries.compare(indexEntries, at - INDEX_ENTRY_BYTES, at, at, at + INDEX_ENTRY_BYTES) === 0)
      return true;
  }
  return false;
}
