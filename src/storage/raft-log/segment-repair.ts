/**
 * Writes again what is damaged in the segments of one group: entries as another replica has them, samples as those
 * beside them. An entry has the same frame wherever it is written to this folder, so nothing else has to move.
 */
import type { SegmentAccess } from './cold-entries.js';
import { frameBytes } from '../format/journal-frame.js';
import {
  decodeSample,
  encodeSample,
  type FramePlace,
  indexPath,
  SAMPLE_BYTES,
  type Segment,
  segmentPath,
} from '../format/segment.js';
import { segmentFrame } from '../segments/segment-frame.js';
import { attempt, errnoOf } from '../fs/storage-errors.js';
import type { StoredLog } from '../segments/stored-log.js';
import { asLogIndex, type Entry, type LogIndex } from '../../raft/types.js';
import { DamagedSegmentError } from '../format/damaged-segment-error.js';

/** Looked at in one step, unless a single frame is larger. */
const STEP_BYTES = 1_048_576;

/** Bytes as they should stand at `position`. */
interface Mended {
  readonly frame: Buffer;
  readonly position: number;
}

/** Committed entries from `from` on, at least one, as another replica has them. Rejects when none can be had. */
export type EntryFetch = (from: LogIndex) => Promise<readonly Entry[]>;

export class SegmentRepair {
  readonly #access: SegmentAccess;
  readonly #stored: StoredLog;

  constructor(access: SegmentAccess, stored: StoredLog) {
    this.#access = access;
    this.#stored = stored;
  }

  /**
   * Checks a stretch of a segment's entries, from the one at `start` on, and mends what is damaged. It ends before an entry
   * that cannot be had, unless that is the first to be mended.
   *
   * @returns Where the next stretch begins; undefined at the end of the segment.
   * @throws DamagedSegmentError when what was fetched does not fit its place; STORAGE_FAILED; or as `fetch`.
   */
  async entries(segment: Segment, start: FramePlace, fetch: EntryFetch): Promise<FramePlace | undefined> {
    if (segment.isRemoved) return undefined;
    const path = segmentPath(this.#stored.directory, segment);
    const left = segment.bytes - start.position;
    let bytes = await this.#read(path, start.position, Math.min(STEP_BYTES, left));
    const first = this.#stored.frameAt(segment, bytes, 0, start);
    if (typeof first === 'number') bytes = await this.#read(path, start.position, first);
    const mended: Mended[] = [];
    let fetched: readonly Entry[] = [];
    let { index } = start;
    let at = 0;
    while (at < bytes.length && index <= segment.last) {
      const place = { index, position: start.position + at };
      const found = this.#stored.frameAt(segment, bytes, at, place);
      if (typeof found === 'number') break;
      if (found === undefined) {
        const next = await this.#behindOthers(segment, bytes, place, at);
        if (next !== undefined) {
          at = next - start.position;
          continue;
        }
        if (!fetched.some((entry) => entry.index === index)) fetched = await fetch(index);
        const entry = fetched.find((other) => other.index === index);
        const { group } = this.#stored;
        const frame = entry && segmentFrame(entry, { group, seed: this.#stored.seedOf(segment) });
        if (frame === undefined || frame.length > left - at) {
          if (mended.length > 0) break;
          const what = entry
            ? `entry ${index} of another replica does not fit`
            : `no other replica has entry ${index} now`;
          throw new DamagedSegmentError(path, what, segment, place);
        }
        mended.push({ frame, position: place.position });
        at += frame.length;
      } else {
        at += frameBytes(found.payload.length);
        ({ index } = found);
      }
      index = asLogIndex(index + 1);
    }
    await this.#write(path, segment, mended);
    return at < left && index <= segment.last ? { index, position: start.position + at } : undefined;
  }

  /**
   * Checks the samples of a segment. One that is damaged becomes the one before it: readers begin a little earlier.
   *
   * @returns Where a reader of the entry at `from`, or of a later one, begins at the earliest.
   * @throws STORAGE_FAILED
   */
  async samples(segment: Segment, from: LogIndex): Promise<FramePlace> {
    const { seed } = this.#stored;
    const path = this.#indexPath(segment);
    const bytes = await this.#read(path, 0, segment.indexBytes);
    let before = encodeSample({ index: segment.first, position: 0, offset: 0, maxTimestampMs: 0 }, seed);
    let start: FramePlace = { index: segment.first, position: 0 };
    let isDamaged = false;
    for (let at = 0; at < bytes.length; at += SAMPLE_BYTES) {
      const sample = decodeSample(bytes, at, seed);
      if (sample === undefined) {
        before.copy(bytes, at);
        isDamaged = true;
      } else if (sample.index <= from) start = { index: asLogIndex(sample.index), position: sample.position };
      before = bytes.subarray(at, at + SAMPLE_BYTES);
    }
    if (!isDamaged) return start;
    await this.#write(path, segment, [{ frame: bytes, position: 0 }]);
    this.#access.samples.forget(segment);
    return start;
  }

  /**
   * As `StoredLog.behindOthers`.
   *
   * @throws DamagedSegmentError where damage has left it open whose frame stands there: what is written there might be another's.
   */
  async #behindOthers(
    segment: Segment,
    bytes: Buffer,
    place: FramePlace,
    at: number,
  ): Promise<number | undefined> {
    const next = this.#stored.behindOthers(segment, undefined, bytes, place, at);
    const isOurs = segment.journal === undefined || this.#stored.hasHeaderOf(place.index, segment, bytes, at);
    if (next !== undefined || isOurs) return next;
    const samples = await this.#read(this.#indexPath(segment), 0, segment.indexBytes);
    if (hasMendedSample(samples)) {
      const text = `nobody knows any more where entry ${place.index} was`;
      throw new DamagedSegmentError(segmentPath(this.#stored.directory, segment), text, segment, place);
    }
    return this.#stored.behindOthers(segment, samples, bytes, place, at);
  }

  #indexPath(segment: Segment): string {
    return indexPath(this.#stored.directory, segment);
  }

  /** Zeros stand for what the disk cannot read, and for what is missing at the end. */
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

  async #write(path: string, segment: Segment, mended: readonly Mended[]): Promise<void> {
    if (mended.length === 0 || segment.isRemoved) return;
    const file = await attempt('open', path, () => this.#access.fileSystem.open(path, { create: false }));
    try {
      for (const { frame, position } of mended) {
        await attempt('write', path, () => file.write([frame], position));
      }
      await attempt('fdatasync', path, () => file.sync());
    } finally {
      await attempt('close', path, () => file.close());
    }
  }
}

/** `SegmentRepair.samples` puts the one before in the place of one that is damaged. */
function hasMendedSample(samples: Buffer): boolean {
  for (let at = SAMPLE_BYTES; at < samples.length; at += SAMPLE_BYTES) {
    if (samples.compare(samples, at - SAMPLE_BYTES, at, at, at + SAMPLE_BYTES) === 0) return true;
  }
  return false;
}
