/**
 * Writes a new segment that replaces one or more existing segments. For log compaction, the new segment contains
 * the retained entries. For a repair, it contains entries fetched from other replicas.
 *
 * The new segment is fsynced before it replaces the old segments. The old files are deleted only after a checkpoint
 * lists the new segment. After a crash at any point, either the old segments or the new segment is intact.
 */
import type { SegmentAccess } from './cold-entries.js';
import type { FileSystem } from '../fs/file-system.js';
import {
  type CompactionProgress,
  encodeIndexEntry,
  indexPath,
  INDEX_INTERVAL_BYTES,
  type Segment,
  segmentPath,
} from '../format/segment.js';
import { segmentFrame } from '../segments/segment-frame.js';
import { removeIfExists } from '../segments/segment-files.js';
import { attempt } from '../fs/storage-errors.js';
import { maxTimestampOf, nextOffsetOf } from '../segments/stored-group.js';
import type { StoredLog } from '../segments/stored-log.js';
import { invariant } from '../../base/invariant.js';
import type { Entry } from '../../raft/types.js';

/**
 * Number of bytes to buffer before each write and fsync. The value is small because each segment fsync delays the
 * journal's fsyncs.
 */
const FLUSH_BYTES = 1_048_576;
/** Number of index entries to buffer before each write and fsync. A smaller index is written all at once. */
const FLUSH_INDEX_ENTRIES = 16_384;

export class SegmentRewrite {
  readonly #access: SegmentAccess;
  readonly #stored: StoredLog;
  readonly #old: readonly Segment[];
  readonly #segment: Segment;
  #frames: Buffer[] = [];
  #indexEntries: Buffer[] = [];
  #bufferedBytes = 0;
  #bytesSinceIndexEntry = INDEX_INTERVAL_BYTES;
  /** Offset after the last record added, or 0 before the first record. */
  #nextOffset = 0;

  constructor(access: SegmentAccess, stored: StoredLog, old: readonly Segment[]) {
    const [first] = old;
    const last = old.at(-1);
    invariant(
      first !== undefined && last !== undefined,
      'a segment rewrite must replace at least one segment',
    );
    this.#access = access;
    this.#stored = stored;
    this.#old = old;
    this.#segment = {
      number: access.replacer().begin(stored),
      first: first.first,
      last: last.last,
      bytes: 0,
      indexBytes: 0,
      maxTimestampMs: -1,
      isRemoved: false,
    };
  }

  /**
   * Appends an entry to the new segment.
   *
   * @throws STORAGE_FAILED
   */
  async add(entry: Entry): Promise<void> {
    const { index, kind } = entry;
    const payload = Buffer.from(entry.payload.buffer, entry.payload.byteOffset, entry.payload.byteLength);
    const segment = this.#segment;
    const frame = segmentFrame(entry, this.#stored);
    const next = nextOffsetOf(kind, payload);
    if (this.#bytesSinceIndexEntry >= INDEX_INTERVAL_BYTES) {
      const position = segment.bytes + this.#bufferedBytes;
      const offset = next === undefined ? this.#nextOffset : Number(payload.readBigUInt64BE(0));
      const indexEntry = { index, position, offset, maxTimestampMs: segment.maxTimestampMs };
      this.#indexEntries.push(encodeIndexEntry(indexEntry, this.#stored.seed));
      this.#bytesSinceIndexEntry = 0;
    }
    this.#nextOffset = next ?? this.#nextOffset;
    segment.maxTimestampMs = Math.max(segment.maxTimestampMs, maxTimestampOf(kind, payload));
    this.#frames.push(frame);
    this.#bufferedBytes += frame.length;
    this.#bytesSinceIndexEntry += frame.length;
    if (this.#bufferedBytes >= FLUSH_BYTES) await this.#flush();
  }

  /**
   * Flushes the new segment and swaps it in for the old segments. If an old segment was deleted or truncated during
   * the rewrite, returns false and changes nothing.
   *
   * @throws STORAGE_FAILED
   */
  async finish(cleaned: CompactionProgress): Promise<boolean> {
    const { fileSystem, indexCache, replacer } = this.#access;
    const { directory } = this.#stored;
    await this.#flush();
    await this.#flushIndex();
    await attempt('fsync', directory, () => fileSystem.syncDirectory(directory));
    const isReplaced = await replacer().replace(this.#stored, this.#old, { ...this.#segment, cleaned });
    if (!isReplaced) return false;
    for (const segment of this.#old) indexCache.evict(segment);
    replacer().end(this.#segment.number);
    return true;
  }

  /** Deletes the new segment's files. Call this if `finish` is not called or does not succeed. */
  async abandon(): Promise<void> {
    const { fileSystem, replacer } = this.#access;
    const { directory } = this.#stored;
    try {
      for (const path of [segmentPath(directory, this.#segment), indexPath(directory, this.#segment)]) {
        await removeIfExists(() => fileSystem.remove(path), path);
      }
    } finally {
      replacer().end(this.#segment.number);
    }
  }

  async #flush(): Promise<void> {
    const segment = this.#segment;
    const path = segmentPath(this.#stored.directory, segment);
    await appendTo(this.#access.fileSystem, path, this.#frames, segment.bytes);
    segment.bytes += this.#bufferedBytes;
    this.#frames = [];
    this.#bufferedBytes = 0;
    if (this.#indexEntries.length >= FLUSH_INDEX_ENTRIES) await this.#flushIndex();
  }

  async #flushIndex(): Promise<void> {
    const segment = this.#segment;
    const indexCache = Buffer.concat(this.#indexEntries);
    const path = indexPath(this.#stored.directory, segment);
    await appendTo(this.#access.fileSystem, path, [indexCache], segment.indexBytes);
    segment.indexBytes += indexCache.length;
    this.#indexEntries = [];
  }
}

async function appendTo(
  fileSystem: FileSystem,
  path: string,
  buffers: readonly Buffer[],
  position: number,
): Promise<void> {
  const file = await attempt('open', path, () => fileSystem.open(path, { create: true }));
  try {
    await attempt('write', path, () => file.write(buffers, position));
    await attempt('fdatasync', path, () => file.sync());
  } finally {
    await attempt('close', path, () => file.close());
  }
}
