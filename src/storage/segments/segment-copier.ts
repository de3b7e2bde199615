/**
 * Copies the entries in full journal files into the segments of each Raft group. If one group's entries fill a
 * large part of a file, the file is hard-linked as a segment and only an index is written.
 *
 * Copying re-encodes the frame header in the read buffer and leaves the payload unchanged. Frames are buffered
 * until `flush` is called. A failed `flush` can be retried.
 */
import { crc32 } from '../format/crc32.js';

import { emptyFile, type FileSystem, replaceFile } from '../fs/file-system.js';
import type { JournalFile } from '../format/journal-file.js';
import {
  encodeFrameHeader,
  FRAME_HEADER_BYTES,
  FRAME_TYPE,
  frameBytes,
  type FrameHeader,
} from '../format/journal-frame.js';
import {
  encodeIndexEntry,
  indexPath,
  linkedJournalFile,
  INDEX_INTERVAL_BYTES,
  type Segment,
  segmentPath,
  WIDE_GAP_BYTES_MIN,
} from '../format/segment.js';
import { decodeSnapshotPayload } from '../format/snapshot-frame.js';
import { attempt, errnoOf } from '../fs/storage-errors.js';
import { BATCH_HEADER_BYTES, maxTimestampOf, StoredGroup } from './stored-group.js';
import type { StoredLog } from './stored-log.js';
import type { SupersededEntries } from './superseded-entries.js';
import { invariant } from '../../base/invariant.js';
import {
  asRaftGroupId,
  asLogIndex,
  asTerm,
  ENTRY_KIND,
  type RaftGroupId,
  type LogIndex,
} from '../../raft/types.js';

/** Default segment size. Used if a Raft group has no configured size or its configuration is not loaded yet. */
const DEFAULT_SEGMENT_BYTES = 67_108_864;

/**
 * Segment writes of at least this size are fsynced immediately. Deferring all fsyncs to the checkpoint would flush
 * hundreds of megabytes at once and stall journal writes.
 */
const SYNCED_WRITE_BYTES_MIN = 1_048_576;
/**
 * Maximum number of segments that are written concurrently. Each write is six file operations, and each operation
 * takes one event loop iteration. With sequential writes, a busy broker with many partitions could not keep up.
 */
const CONCURRENT_WRITES_MAX = 8;

const utf8 = new TextDecoder();

export interface CopierOptions {
  readonly fileSystem: FileSystem;
  /** Directory that contains one subdirectory of segments for each Raft group. */
  readonly segmentsDirectory: string;
  readonly incarnation: string;
  /** Maximum segment size. Caps the configured segment size of every Raft group. */
  readonly segmentBytesMax: number;
  /** Returns the configured segment size of a Raft group, if any. */
  readonly segmentBytes: (group: RaftGroupId) => number | undefined;
  readonly superseded: SupersededEntries;
}

/** Buffered data to append to one segment. */
interface PendingAppend {
  readonly group: StoredGroup;
  readonly segment: Segment;
  /** The journal file to hard-link as the segment, or undefined if the entries are copied. */
  readonly file: JournalFile | undefined;
  readonly buffers: Buffer[];
  readonly indexEntries: Buffer[];
  /** Number of bytes by which the segment grows. */
  bytes: number;
  /** Number of bytes held in memory until the next flush. */
  bufferedBytes: number;
  /** Number of segment bytes appended since the last index entry. */
  bytesSinceIndexEntry: number;
}

/** A segment and the directory that contains it. */
export interface PlacedSegment {
  readonly directory: string;
  readonly segment: Segment;
}

export class SegmentCopier {
  /** State of every Raft group as of the last processed frame. */
  readonly groups: Map<RaftGroupId, StoredGroup>;
  /** Segments written since the last checkpoint, which are not yet durable. */
  readonly dirty = new Map<Segment, PlacedSegment>();
  /** Segments to delete after the next checkpoint. */
  readonly obsolete: PlacedSegment[] = [];
  /** Segment directories of dropped Raft groups. */
  readonly droppedDirectories = new Set<string>();
  /** Segment rewrites in progress. Maps the number of each new segment to its directory. */
  readonly rewritten = new Map<number, string>();
  /** Total size of the segments that were replaced by rewrites. This space is freed after the next checkpoint. */
  replacedBytes = 0;
  /** Number to assign to the next segment. */
  nextNumber: number;
  readonly #options: CopierOptions;
  readonly #createdDirectories = new Set<string>();
  #parts: PendingAppend[] = [];
  readonly #current = new Map<StoredGroup, PendingAppend>();
  #bufferedBytes = 0;
  /** The journal file being processed, and the Raft groups that hard-link it as a segment. */
  #source: { readonly file: JournalFile; readonly linking: ReadonlySet<RaftGroupId> } | undefined;

  constructor(options: CopierOptions, groups: Map<RaftGroupId, StoredGroup>, nextNumber: number) {
    this.#options = options;
    this.groups = groups;
    this.nextNumber = nextNumber;
  }

  /** Number of bytes that are buffered but not yet written. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /**
   * Starts processing a journal file. The groups in `linking` hard-link the file instead of copying their entries.
   */
  begin(file: JournalFile, linking: ReadonlySet<RaftGroupId>): void {
    this.#source = { file, linking };
  }

  /**
   * Returns how many leading bytes of a frame must be read before calling `take`. For a record batch in a
   * hard-linked file, only the frame header and the batch header are needed.
   */
  neededBytes({ type, kind, group, payloadBytes }: FrameHeader): number {
    const size = frameBytes(payloadBytes);
    const isLeft = type === FRAME_TYPE.ENTRY && kind === ENTRY_KIND.RECORD_BATCH && this.#isLinking(group);
    return isLeft ? Math.min(size, FRAME_HEADER_BYTES + BATCH_HEADER_BYTES) : size;
  }

  #isLinking(group: number): boolean {
    return this.#source?.linking.has(asRaftGroupId(group)) === true;
  }

  /**
   * Processes the frame at position `at` of `window`. The copier takes ownership of the buffer.
   *
   * @param header The decoded frame header.
   * @param position Position of the frame in the journal file.
   * @returns False if the payload is corrupt. Only payloads that the copier decodes are checked.
   */
  take(window: Buffer, at: number, header: FrameHeader, position: number): boolean {
    const id = asRaftGroupId(header.group);
    const payload = window.subarray(at + FRAME_HEADER_BYTES, at + FRAME_HEADER_BYTES + header.payloadBytes);
    const isDecoded = header.type !== FRAME_TYPE.ENTRY || header.kind === ENTRY_KIND.MEMBERSHIP;
    if (isDecoded && crc32(payload) !== header.payloadCrc) return false;
    if (header.type === FRAME_TYPE.DROP_GROUP) {
      this.#drop(id);
      return true;
    }
    const group = this.#group(id);
    const index = asLogIndex(header.index);
    const term = asTerm(header.term);
    if (header.type === FRAME_TYPE.HARD_STATE) {
      const votedFor = header.kind === 0 ? undefined : utf8.decode(payload);
      group.hardState = { term, votedFor, commit: index };
    } else if (header.type === FRAME_TYPE.SNAPSHOT) {
      const parts = decodeSnapshotPayload(payload);
      if (parts === undefined) return false;
      this.#markObsolete(group, group.install({ index, term, ...parts }));
    } else {
      this.#markObsolete(group, group.appendEntry(index, term, header.kind, payload));
      if (index > this.#options.superseded.upTo(id))
        this.#append(group, window, at, header, payload, position);
      else this.#skip(group, index);
    }
    return true;
  }

  /**
   * Replaces the segments in `old` with a new, durable segment. Returns false if any old segment was deleted, was
   * truncated or has buffered writes.
   */
  replace(stored: StoredLog, old: readonly Segment[], by: Segment): boolean {
    const { directory } = stored;
    const isWritten = this.#parts.some(({ segment }) => old.includes(segment));
    if (isWritten || !stored.replace(old, by)) return false;
    const group = this.groups.get(stored.group);
    if (group !== undefined && stored.segments.at(-1) === by) group.mustBeginSegment = true;
    for (const segment of old) {
      this.dirty.delete(segment);
      this.obsolete.push({ directory, segment });
      this.replacedBytes += segment.bytes + segment.indexBytes;
    }
    return true;
  }

  /**
   * Writes all buffered data to the segments.
   *
   * @throws STORAGE_FAILED. The unwritten data stays buffered after a failure.
   */
  async flush(): Promise<void> {
    while (this.#parts.length > 0) {
      const parts = this.#nextWrites();
      for (const { group } of parts) await this.#createDirectory(group.log.directory);
      const results = await Promise.allSettled(parts.map((part) => this.#write(part)));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
  }

  /**
   * Returns the oldest appends that can be written concurrently: at most one per Raft group, and at most one that
   * is fsynced, so that the thread pool stays available for the journal.
   */
  #nextWrites(): PendingAppend[] {
    const parts: PendingAppend[] = [];
    for (const part of this.#parts) {
      if (parts.some(({ group }) => group === part.group)) break;
      parts.push(part);
      if (parts.length === CONCURRENT_WRITES_MAX || part.bufferedBytes >= SYNCED_WRITE_BYTES_MIN) break;
    }
    return parts;
  }

  async #createDirectory(directory: string): Promise<void> {
    if (this.#createdDirectories.has(directory)) return;
    await attempt('mkdir', directory, () => this.#options.fileSystem.makeDirectory(directory));
    this.#createdDirectories.add(directory);
  }

  #group(id: RaftGroupId): StoredGroup {
    const { segmentsDirectory, incarnation } = this.#options;
    const group = this.groups.get(id) ?? new StoredGroup(id, segmentsDirectory, incarnation);
    this.groups.set(id, group);
    return group;
  }

  #drop(id: RaftGroupId): void {
    const group = this.groups.get(id);
    this.#options.superseded.dropTaken(id);
    if (group === undefined) return;
    this.#markObsolete(group, group.log.truncateFrom(asLogIndex(0)));
    this.groups.delete(id);
    this.droppedDirectories.add(group.log.directory);
  }

  #markObsolete(group: StoredGroup, gone: readonly Segment[]): void {
    const { directory } = group.log;
    for (const segment of gone) {
      this.dirty.delete(segment);
      this.obsolete.push({ directory, segment });
      for (const part of this.#parts) if (part.segment === segment) this.#bufferedBytes -= part.bufferedBytes;
      this.#parts = this.#parts.filter((part) => part.segment !== segment);
      if (this.#current.get(group)?.segment === segment) this.#current.delete(group);
    }
  }

  #append(
    group: StoredGroup,
    window: Buffer,
    at: number,
    header: FrameHeader,
    payload: Buffer,
    filePosition: number,
  ): void {
    const size = frameBytes(header.payloadBytes);
    const part = this.#partFor(group, asLogIndex(header.index));
    const offset = group.offsetOf(header.kind, payload);
    const end = part.segment.bytes + part.bytes;
    const position = part.file === undefined ? end : filePosition;
    // Offsets in the index must not decrease. If the offset is unknown, add a regular index entry only at the start
    // of the segment, with offset 0.
    const isDue = part.bytesSinceIndexEntry >= INDEX_INTERVAL_BYTES && (offset !== undefined || end === 0);
    if (isDue || position > end) {
      const { maxTimestampMs } = part.segment;
      const indexEntry = { index: header.index, position, offset: offset ?? 0, maxTimestampMs };
      if (end > 0 && position - end >= WIDE_GAP_BYTES_MIN) {
        part.indexEntries.push(encodeIndexEntry({ ...indexEntry, position: end }, group.log.seed));
      }
      part.indexEntries.push(encodeIndexEntry(indexEntry, group.log.seed));
      part.bytesSinceIndexEntry = 0;
    }
    part.bytes += position - end + size;
    part.bytesSinceIndexEntry += size;
    part.segment.last = asLogIndex(header.index);
    const timestampMs = maxTimestampOf(header.kind, payload);
    part.segment.maxTimestampMs = Math.max(part.segment.maxTimestampMs, timestampMs);
    if (part.file === undefined) this.#buffer(group, part, window, at, header);
  }

  #buffer(group: StoredGroup, part: PendingAppend, window: Buffer, at: number, header: FrameHeader): void {
    const size = frameBytes(header.payloadBytes);
    encodeFrameHeader(window, at, { ...header, batch: 0, batchStart: 0 }, group.log.seed);
    const before = part.buffers.at(-1);
    // Merge adjacent frames of the same group into one buffer.
    if (before?.buffer === window.buffer && before.byteOffset + before.length === window.byteOffset + at) {
      const start = before.byteOffset - window.byteOffset;
      part.buffers[part.buffers.length - 1] = window.subarray(start, at + size);
    } else part.buffers.push(window.subarray(at, at + size));
    part.bufferedBytes += size;
    this.#bufferedBytes += size;
  }

  /**
   * Skips a superseded entry. The entry is not written, but it still counts toward the segment's range of log
   * indexes, so the log stays contiguous.
   */
  #skip(group: StoredGroup, index: LogIndex): void {
    this.#partFor(group, index).segment.last = index;
  }

  /**
   * Returns the pending append for the entry at `index`, and starts a new segment if necessary. A segment must have
   * no skipped entries between its stored entries, because readers scan frames sequentially.
   */
  #partFor(group: StoredGroup, index: LogIndex): PendingAppend {
    const current = this.#current.get(group);
    const segment = current?.segment ?? group.log.segments.at(-1);
    const file = this.#isLinking(group.group) ? this.#source?.file : undefined;
    const size = file === undefined ? (segment?.bytes ?? 0) + (current?.bytes ?? 0) : 0;
    const upTo = this.#options.superseded.upTo(group.group);
    const followsSuperseded = segment !== undefined && index > upTo && segment.last <= upTo;
    const isFull = size >= this.#segmentBytes(group) || followsSuperseded;
    const isOfFile = segment?.journal?.sequence === file?.sequence;
    const continuesSegment = segment !== undefined && !group.mustBeginSegment && !isFull && isOfFile;
    if (continuesSegment && current !== undefined) return current;
    const next = continuesSegment ? segment : this.#startSegment(group, index, file);
    const part: PendingAppend = {
      group,
      segment: next,
      file,
      buffers: [],
      indexEntries: [],
      bytes: 0,
      bufferedBytes: 0,
      bytesSinceIndexEntry: INDEX_INTERVAL_BYTES,
    };
    this.#parts.push(part);
    this.#current.set(group, part);
    return part;
  }

  #segmentBytes({ group }: StoredGroup): number {
    const { segmentBytes, segmentBytesMax } = this.#options;
    return Math.min(segmentBytes(group) ?? DEFAULT_SEGMENT_BYTES, segmentBytesMax);
  }

  #startSegment(group: StoredGroup, first: LogIndex, file: JournalFile | undefined): Segment {
    const segment: Segment = {
      number: this.nextNumber,
      first,
      last: asLogIndex(first - 1),
      bytes: 0,
      indexBytes: 0,
      journal: file && linkedJournalFile(file.sequence, this.#options.incarnation),
      maxTimestampMs: -1,
      isRemoved: false,
    };
    this.nextNumber += 1;
    group.mustBeginSegment = false;
    group.log.push(segment);
    return segment;
  }

  async #write(part: PendingAppend): Promise<void> {
    const { group, segment, buffers, indexEntries, bytes } = part;
    const { directory } = group.log;
    const path = segmentPath(directory, segment);
    // Do not hard-link the journal file if all of this Raft group's entries in the file were skipped.
    if (part.file !== undefined && segment.bytes + bytes > 0) await this.#link(part.file, path);
    else await this.#appendTo(path, buffers, segment.bytes);
    const { indexBytes } = segment;
    if (indexEntries.length > 0 || indexBytes === 0) {
      await this.#appendTo(indexPath(directory, segment), indexEntries, indexBytes);
    }
    this.dirty.set(segment, { directory, segment });
    segment.bytes += bytes;
    segment.indexBytes += indexEntries.reduce((sum, indexEntry) => sum + indexEntry.length, 0);
    const hasIndexEntry = segment.indexBytes > 0 || segment.bytes === 0;
    invariant(hasIndexEntry, 'the index file of a segment must include the first log entry of the segment', {
      path: directory,
    });
    this.#parts.splice(this.#parts.indexOf(part), 1);
    if (this.#current.get(group) === part) this.#current.delete(group);
    this.#bufferedBytes -= part.bufferedBytes;
  }

  /** Returns whether the file system supports hard-linking a journal file into the segments directory. */
  async canLink({ path }: JournalFile): Promise<boolean> {
    const { fileSystem, segmentsDirectory } = this.#options;
    const directory = `${segmentsDirectory}/links`;
    const name = `${directory}/${path.slice(path.lastIndexOf('/') + 1)}`;
    try {
      await fileSystem.makeDirectory(directory);
      await fileSystem.link(path, name);
      await fileSystem.remove(name);
      await fileSystem.removeDirectory(directory);
      return true;
    } catch {
      return false;
    }
  }

  /** Hard-links a journal file as a segment. The link may already exist if a failed flush is being retried. */
  async #link(file: JournalFile, path: string): Promise<void> {
    file.isSegment = true;
    await attempt('link', path, async () => {
      try {
        await this.#options.fileSystem.link(file.path, path);
      } catch (error) {
        if (errnoOf(error) !== 'EEXIST') throw error;
      }
    });
  }

  async #appendTo(path: string, buffers: readonly Buffer[], position: number): Promise<void> {
    const file = await attempt('open', path, () => this.#options.fileSystem.open(path, { create: true }));
    try {
      await attempt('write', path, () => file.write(buffers, position));
      const isLarge = buffers.reduce((sum, { length }) => sum + length, 0) >= SYNCED_WRITE_BYTES_MIN;
      if (isLarge) await attempt('fdatasync', path, () => file.sync());
    } finally {
      await attempt('close', path, () => file.close());
    }
  }

  /**
   * Truncates superseded segments to zero bytes to free disk space. The files cannot be deleted yet, because the
   * current checkpoint still lists them.
   *
   * @returns The number of bytes freed.
   */
  async emptySuperseded(): Promise<number> {
    let bytes = 0;
    for (const group of this.groups.values()) {
      const upTo = this.#options.superseded.upTo(group.group);
      for (const segment of group.log.segments) {
        if (segment.last > upTo) break;
        bytes += await this.#empty(group, segment);
      }
    }
    return bytes;
  }

  async #empty(group: StoredGroup, segment: Segment): Promise<number> {
    const isOwn = segment.journal === undefined;
    const bytes = (isOwn ? segment.bytes : 0) + segment.indexBytes;
    // Concurrent readers check this flag and treat the segment as deleted.
    segment.isRemoved = true;
    for (const part of this.#parts) {
      if (part.segment !== segment) continue;
      this.#bufferedBytes -= part.bufferedBytes;
      part.buffers.length = 0;
      part.indexEntries.length = 0;
      part.bytes = 0;
      part.bufferedBytes = 0;
    }
    segment.bytes = 0;
    segment.indexBytes = 0;
    if (bytes === 0) return 0;
    const { directory } = group.log;
    const { fileSystem } = this.#options;
    const path = segmentPath(directory, segment);
    const index = indexPath(directory, segment);
    await attempt('truncate', index, () => emptyFile(fileSystem, index));
    // Truncating a hard-linked journal file would destroy data that its other links still use. Replace the link
    // with an empty file instead.
    if (isOwn) await attempt('truncate', path, () => emptyFile(fileSystem, path));
    else await attempt('replace', path, () => replaceFile(fileSystem, path, new Uint8Array(0)));
    return bytes;
  }

  /**
   * Records that the directory of a dropped Raft group was deleted. If the group ID is reused, the directory is
   * created again.
   */
  directoryRemoved(directory: string): void {
    this.droppedDirectories.delete(directory);
    this.#createdDirectories.delete(directory);
  }
}
