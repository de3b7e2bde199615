/**
 * Tracks the segments of one Raft group's log and reads entries from them.
 *
 * Reads are implemented as generators that yield file read requests and receive the bytes. Synchronous and
 * asynchronous callers therefore share the same code.
 */
import {
  checkedPayload,
  decodeFrameHeader,
  emptyFrameHeader,
  FRAME_HEADER_BYTES,
  FRAME_TYPE,
  frameBytes,
  type FrameHeader,
  unknownFrame,
} from '../format/journal-frame.js';
import type { SegmentIndexCache } from './segment-index-cache.js';
import {
  cleanedIndex,
  decodeIndexEntry,
  type FrameLocation,
  groupDirectory,
  indexPath,
  nextWideGap,
  type IndexEntry,
  INDEX_ENTRY_BYTES,
  INDEX_ENTRY_VALUE_MAX,
  type Segment,
  segmentPath,
} from '../format/segment.js';
import { segmentSeed } from '../format/frame-seeds.js';
import { unsupportedFormatError } from '../fs/storage-errors.js';
import { invariant } from '../../base/invariant.js';
import {
  asLogIndex,
  asTerm,
  type Entry,
  type EntryKind,
  type RaftGroupId,
  type LogIndex,
} from '../../raft/types.js';
import { CorruptSegmentError } from '../format/corrupt-segment-error.js';

/** Maximum size of one read, unless a single frame is larger. */
const READ_BYTES_MAX = 2 * 1024 * 1024;
/**
 * Number of extra bytes to read beyond the requested payload size. The extra bytes allow for frame headers, and for
 * entries between the sparse index position and the first requested entry.
 */
const READ_SLACK_BYTES = 16 * 1024;

/**
 * A request to read a byte range of a segment file. The read returns fewer bytes than requested only at the end of
 * the file.
 */
export interface SegmentRequest {
  readonly segment: Segment;
  /** Location of the frame at the start of the range. Undefined for a read of the .index file. */
  readonly place: FrameLocation | undefined;
  readonly path: string;
  readonly position: number;
  readonly bytes: number;
}

/** The record to search for: the record at an offset, or the first record at or after a timestamp. */
export type RecordTarget = { readonly offset: number } | { readonly timestampMs: number };

/**
 * Log entries in order, and the next log index to read. Any gaps before `next` are entries removed by log
 * compaction.
 */
export interface EntryRange {
  readonly entries: readonly Entry[];
  readonly next: LogIndex;
}

export type SegmentRead<T> = Generator<SegmentRequest, T, Buffer>;

export class StoredLog {
  readonly group: RaftGroupId;
  /** Directory that contains the Raft group's segments. */
  readonly directory: string;
  readonly seed: number;
  /** Contiguous segments in ascending log index order. */
  #segments: Segment[] = [];
  /**
   * Log compaction progress as of the last checkpoint. Later progress is not durable, because crash recovery
   * restores the segments listed in the checkpoint.
   */
  #cleanedIndex = asLogIndex(0);

  constructor(group: RaftGroupId, segmentsDirectory: string, incarnation: string) {
    this.group = group;
    this.directory = groupDirectory(segmentsDirectory, group);
    this.seed = segmentSeed(group, incarnation);
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  /** Appends a segment. The new segment must start directly after the last existing segment. */
  push(segment: Segment): void {
    const last = this.#segments.at(-1)?.last;
    invariant(last === undefined || segment.first === last + 1, 'segments must be contiguous', { last });
    this.#segments.push(segment);
  }

  /** Truncates the entries at and after `index`. Returns the segments that became obsolete. */
  truncateFrom(index: LogIndex): Segment[] {
    const gone = this.#segments.filter(({ first }) => first >= index);
    this.#segments = this.#segments.filter(({ first }) => first < index);
    const last = this.#segments.at(-1);
    if (last !== undefined && last.last >= index) last.last = asLogIndex(index - 1);
    return markRemoved(gone);
  }

  /** Removes and returns the segments that contain no entries after `index`. */
  discardTo(index: LogIndex): Segment[] {
    const gone = this.#segments.filter(({ last }) => last <= index);
    this.#segments = this.#segments.filter(({ last }) => last > index);
    return markRemoved(gone);
  }

  /** Returns the segment that contains `index`, if any. */
  segmentFor(index: LogIndex): Segment | undefined {
    let low = 0;
    let high = this.#segments.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#segments[middle]?.last ?? Infinity) >= index) high = middle;
      else low = middle + 1;
    }
    const found = this.#segments[low];
    return found !== undefined && found.first <= index ? found : undefined;
  }

  /**
   * Log index where the durably compacted part of the log ends, or 0 if there is no such part. Keys are unique up
   * to this index, even after a crash.
   */
  get cleanedIndex(): LogIndex {
    return asLogIndex(Math.min(this.#cleanedIndex, cleanedIndex(this.#segments)));
  }

  /** Marks the current segments as checkpointed. Call this after the checkpoint is durable. */
  checkpointed(): void {
    this.#cleanedIndex = cleanedIndex(this.#segments);
  }

  /** Whether any segment was rewritten by log compaction and can therefore have gaps. */
  get isCleaned(): boolean {
    return this.#segments.some(({ cleaned }) => cleaned !== undefined);
  }

  /**
   * Replaces the consecutive segments in `old` with one segment that ends at the same log index. Returns false if
   * any old segment was deleted or truncated.
   */
  replace(old: readonly Segment[], by: Segment): boolean {
    const [first] = old;
    const at = first === undefined ? -1 : this.#segments.indexOf(first);
    const isThere = old.every((segment, nth) => this.#segments[at + nth] === segment && !segment.isRemoved);
    if (at < 0 || !isThere || old.at(-1)?.last !== by.last) return false;
    this.#segments = [...this.#segments.slice(0, at), by, ...this.#segments.slice(at + old.length)];
    markRemoved([...old]);
    return true;
  }

  /**
   * Reads the entries in [from, to), stopping at the end of the segment or at `bytesMax` bytes. The read may stop
   * before reaching either limit.
   */
  *entries(
    from: LogIndex,
    to: LogIndex,
    bytesMax: number,
    cache: SegmentIndexCache,
  ): SegmentRead<EntryRange> {
    const segment = this.segmentFor(from);
    invariant(segment !== undefined, 'no segment contains the requested log entry', {
      group: this.group,
      from,
    });
    const end = asLogIndex(Math.min(to, segment.last + 1));
    const isCleaned = segment.cleaned !== undefined;
    if (isCleaned && segment.bytes === 0) return { entries: [], next: end };
    const indexEntries = yield* this.#readIndex(segment, cache);
    // The first index entry points to the segment's first Raft entry, so the lookup always finds a start position.
    let { position, index } = this.#lastIndexEntry(
      segment,
      indexEntries,
      (indexEntry) => indexEntry.index <= from,
    );
    const stop = isCleaned ? this.#endPositionOf(segment, indexEntries, end) : segment.bytes;
    const found: Entry[] = [];
    let budget = bytesMax;
    let frameWanted = 0;
    while (index < end && !(isCleaned && position >= stop)) {
      const place = { index: asLogIndex(index), position };
      // Stop if the last entry is larger than the remaining byte limit, because the next entry probably would not
      // fit.
      if (budget < (found.at(-1)?.payload.length ?? -Infinity)) return { entries: found, next: place.index };
      const wanted = Math.max(frameWanted, this.#readSize(segment, indexEntries, position, budget));
      const bytes = yield* this.#bytes(segment, place, Math.min(wanted, stop - position));
      let at = 0;
      while (index < end && at <= bytes.length && !(isCleaned && position + at >= stop)) {
        const here = { index: asLogIndex(index), position: position + at };
        const entry = this.frameAt(segment, bytes, at, here);
        if (entry === undefined) {
          const next = this.skipOtherFrames(segment, indexEntries, bytes, here, at);
          if (next === undefined) throw this.#missingEntryError(segment, here);
          at = next - position;
          continue;
        }
        if (typeof entry === 'number') {
          if (found.length > 0 && entry > Math.max(FRAME_HEADER_BYTES, budget)) {
            return { entries: found, next: asLogIndex(index) };
          }
          frameWanted = entry;
          break;
        }
        if (entry.index >= end) return { entries: found, next: end };
        at += frameBytes(entry.payload.length);
        index = entry.index + 1;
        if (entry.index < from) continue;
        budget -= entry.payload.length;
        if (found.length > 0 && budget < 0) return { entries: found, next: entry.index };
        found.push(entry);
      }
      position += at;
    }
    return { entries: found, next: end };
  }

  /**
   * Returns the log index where a scan for a record should start. The index points to the batch that contains the
   * record, or to an earlier entry.
   *
   * @param from Log index of an entry at or before that batch, in the same segment.
   */
  *locate(from: LogIndex, target: RecordTarget, cache: SegmentIndexCache): SegmentRead<LogIndex> {
    const segment = this.segmentFor(from);
    if (segment === undefined || segment.indexBytes === 0) return from;
    const indexEntries = yield* this.#readIndex(segment, cache);
    const { index } = this.#lastIndexEntry(segment, indexEntries, (indexEntry) =>
      isAtOrBefore(indexEntry, target),
    );
    return asLogIndex(Math.min(Math.max(index, from), segment.last));
  }

  /**
   * Returns the size of a read at `position` that should yield `budget` payload bytes. The read stops at a wide gap
   * of other Raft groups' frames. It includes the first frame header in the gap, so that the reader can detect the
   * gap.
   */
  #readSize(segment: Segment, indexEntries: Buffer, position: number, budget: number): number {
    const bytes = Math.min(READ_BYTES_MAX, Math.max(0, budget) + READ_SLACK_BYTES);
    if (segment.journal === undefined) return bytes;
    const nth = this.#countIndexEntries(
      segment,
      indexEntries,
      (indexEntry) => indexEntry.position <= position,
    );
    return Math.max(0, nextWideGap(indexEntries, nth, position + bytes) - position) + FRAME_HEADER_BYTES;
  }

  *#bytes(segment: Segment, place: FrameLocation, bytes: number): SegmentRead<Buffer> {
    const path = segmentPath(this.directory, segment);
    const found = yield { segment, place, path, position: place.position, bytes };
    if (found.length < bytes) throw new CorruptSegmentError(path, 'unexpected end of file', segment, place);
    return found;
  }

  *#readIndex(segment: Segment, cache: SegmentIndexCache): SegmentRead<Buffer> {
    const held = cache.get(segment);
    if (held !== undefined) return held;
    const path = indexPath(this.directory, segment);
    const bytes = segment.indexBytes;
    const indexEntries = yield { segment, place: undefined, path, position: 0, bytes };
    if (indexEntries.length < bytes) throw new CorruptSegmentError(path, 'unexpected end of file', segment);
    if (!segment.isRemoved) cache.put(segment, indexEntries);
    return indexEntries;
  }

  /**
   * Returns the last index entry that satisfies `fits`. If no index entry matches, returns the first index entry.
   */
  #lastIndexEntry(
    segment: Segment,
    indexEntries: Buffer,
    fits: (indexEntry: IndexEntry) => boolean,
  ): IndexEntry {
    return this.#indexEntryAt(
      segment,
      indexEntries,
      Math.max(0, this.#countIndexEntries(segment, indexEntries, fits) - 1),
    );
  }

  /** Returns an upper bound on the end position, in the .log file, of the entries before `index`. */
  #endPositionOf(segment: Segment, indexEntries: Buffer, index: LogIndex): number {
    const nth = this.#countIndexEntries(segment, indexEntries, (indexEntry) => indexEntry.index < index);
    return nth * INDEX_ENTRY_BYTES < indexEntries.length
      ? this.#indexEntryAt(segment, indexEntries, nth).position
      : segment.bytes;
  }

  /** Returns the number of leading index entries that satisfy `fits`. Uses binary search. */
  #countIndexEntries(
    segment: Segment,
    indexEntries: Buffer,
    fits: (indexEntry: IndexEntry) => boolean,
  ): number {
    let low = 0;
    let high = indexEntries.length / INDEX_ENTRY_BYTES;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (fits(this.#indexEntryAt(segment, indexEntries, middle))) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #indexEntryAt(segment: Segment, indexEntries: Buffer, nth: number): IndexEntry {
    const indexEntry = decodeIndexEntry(indexEntries, nth * INDEX_ENTRY_BYTES, this.seed);
    if (indexEntry !== undefined) return indexEntry;
    throw new CorruptSegmentError(
      indexPath(this.directory, segment),
      `index entry ${nth} is invalid`,
      segment,
    );
  }

  #missingEntryError(segment: Segment, place: FrameLocation): CorruptSegmentError {
    const text = `entry ${String(place.index)} of Raft group ${String(this.group)} is missing or invalid`;
    return new CorruptSegmentError(segmentPath(this.directory, segment), text, segment, place);
  }

  /**
   * Skips unrelated frames while searching a hard-linked journal file for an entry.
   *
   * @param indexEntries The segment's index. Without an index, frames are skipped one at a time, and a corrupt
   * header cannot be skipped.
   * @param at Position in `bytes` that corresponds to the given file position.
   * @returns The next file position to check. Undefined if nothing can be skipped, which means that the entry is
   * corrupt.
   */
  skipOtherFrames(
    segment: Segment,
    indexEntries: Buffer | undefined,
    bytes: Buffer,
    { index, position }: FrameLocation,
    at: number,
  ): number | undefined {
    if (segment.journal === undefined) return undefined;
    const indexEntry =
      indexEntries && this.#lastIndexEntry(segment, indexEntries, (each) => each.index <= index);
    if (indexEntry?.index === index && indexEntry.position > position) return indexEntry.position;
    const header = emptyFrameHeader();
    if (!decodeFrameHeader(bytes, at, header, segment.journal.seed)) return undefined;
    return this.#isOf(index, header) ? undefined : position + frameBytes(header.payloadBytes);
  }

  /**
   * Returns whether the frame at position `at` has a valid header for the entry at `index`. If so, only its payload
   * can be corrupt.
   */
  hasHeaderOf(index: LogIndex, segment: Segment, bytes: Buffer, at: number): boolean {
    const header = emptyFrameHeader();
    return decodeFrameHeader(bytes, at, header, this.seedOf(segment)) && this.#isOf(index, header);
  }

  #isOf(index: LogIndex, { type, group, index: found }: FrameHeader): boolean {
    return type === FRAME_TYPE.ENTRY && group === this.group && found === index;
  }

  /** Returns the CRC seed of a segment's frames. */
  seedOf({ journal }: Segment): number {
    return journal?.seed ?? this.seed;
  }

  /**
   * Decodes the frame at position `at` of a buffer read from a segment. The frame must contain the entry at
   * `index`. In a compacted segment, it may instead contain the next retained entry.
   *
   * @returns The decoded entry. If the buffer ends inside the frame, returns the number of bytes needed. If the
   * frame is invalid, returns undefined.
   * @throws DATA_DIRECTORY_UNUSABLE if the frame has an unsupported format.
   */
  frameAt(
    segment: Segment,
    bytes: Buffer,
    at: number,
    { index, position }: FrameLocation,
  ): Entry | number | undefined {
    const header = emptyFrameHeader();
    const here = bytes.length - at;
    const left = segment.bytes - position;
    if (here < FRAME_HEADER_BYTES && left >= FRAME_HEADER_BYTES) return FRAME_HEADER_BYTES;
    if (!decodeFrameHeader(bytes, at, header, this.seedOf(segment))) return undefined;
    const unknown = unknownFrame(header);
    if (unknown !== undefined) throw unsupportedFormatError(segmentPath(this.directory, segment), unknown);
    const isNext =
      segment.cleaned === undefined
        ? header.index === index
        : header.index >= index && header.index <= segment.last;
    if (header.type !== FRAME_TYPE.ENTRY || header.group !== this.group || !isNext) return undefined;
    const size = frameBytes(header.payloadBytes);
    if (size > here && size <= left) return size;
    const payload = checkedPayload(bytes, at, header);
    const found = { index: asLogIndex(header.index), term: asTerm(header.term) };
    return payload && { ...found, kind: header.kind as EntryKind, payload };
  }
}

function isAtOrBefore(indexEntry: IndexEntry, target: RecordTarget): boolean {
  if ('offset' in target) return indexEntry.offset <= target.offset;
  return indexEntry.maxTimestampMs < Math.min(target.timestampMs, INDEX_ENTRY_VALUE_MAX);
}

function markRemoved(segments: Segment[]): Segment[] {
  for (const segment of segments) segment.isRemoved = true;
  return segments;
}
