/**
 * Defines the segment format. A segment stores a range of one Raft group's log in a .log file with a sparse .index
 * file.
 *
 * ```
 * segments/GROUP/FIRST-NUMBER.log      entry frames in the journal's format (journal-frame.ts)
 * segments/GROUP/FIRST-NUMBER.index    index entries of 26 bytes each, in ascending order
 * ```
 *
 * FIRST is the log index of the first entry, padded to 20 digits. NUMBER is a counter across the data directory,
 * and is never reused while a checkpoint may refer to it. The "batch" and "batch start" fields of the frames are 0.
 *
 * | byte | size | index entry field, little-endian                                           |
 * | ---- | ---- | -------------------------------------------------------------------------- |
 * | 0    | 6    | log index of the Raft entry                                                |
 * | 6    | 4    | position of its frame in the .log file                                     |
 * | 10   | 6    | offset of its first record, or the next offset if it has no records        |
 * | 16   | 6    | upper bound on the timestamps of earlier records in the segment (ms), or 0 |
 * | 22   | 4    | CRC-32 of bytes 0..22, with the group's segment seed                       |
 *
 * If a group owns a large part of a full journal file, FIRST-NUMBER.log is a hard link to that file, and the frames
 * keep the journal file's seed. Frames of other groups are interleaved, so every Raft entry that does not directly
 * follow its predecessor is indexed. An entry after a wide gap has two index entries, and the first holds the
 * position at which the gap starts.
 *
 * The checkpoint (checkpoint.ts) defines the valid length of each file. Any later bytes come from an interrupted
 * write and are overwritten.
 */
import { shortCrc32 } from './crc32.js';

import { frameSeed } from './frame-seeds.js';
import { asLogIndex, type RaftGroupId, type LogIndex } from '../../raft/types.js';

/** Minimum number of .log bytes between regular index entries, like Kafka's `index.interval.bytes`. */
export const INDEX_INTERVAL_BYTES = 4096;
/**
 * Minimum size of a wide gap. A gap is a run of other Raft groups' frames in a hard-linked segment. Skipping a wide
 * gap with a separate read is cheaper than reading it.
 */
export const WIDE_GAP_BYTES_MIN = 131_072;
export const INDEX_ENTRY_BYTES = 26;
const INDEX_ENTRY_COVERED_BYTES = 22;
/** Maximum timestamp or offset in an index entry. Larger values are clamped to this maximum. */
export const INDEX_ENTRY_VALUE_MAX = 2 ** 48 - 1;

/** Identifies the journal file that is hard-linked as a segment. */
export interface LinkedJournalFile {
  readonly sequence: number;
  /** CRC seed of the journal file's frames. */
  readonly seed: number;
}

export function linkedJournalFile(sequence: number, incarnation: string): LinkedJournalFile {
  return { sequence, seed: frameSeed(sequence, incarnation) };
}

/** The log compaction progress of a segment. A compacted segment can have gaps where entries were removed. */
export interface CompactionProgress {
  /**
   * Last log index that the log cleaner used to deduplicate keys. No record in the segment has a newer record with
   * the same key at or before this index. 0 if the log cleaner has not processed the segment.
   */
  readonly upTo: LogIndex;
  /** Time when the segment became fully compacted, in milliseconds since the Unix epoch. */
  readonly sinceMs: number;
}

/** The metadata of a segment. The writer updates this object in place, so readers always see the current values. */
export interface Segment {
  readonly number: number;
  readonly first: LogIndex;
  /**
   * Log index of the last valid entry, including entries that are buffered but not yet written. Readers track their
   * own read limit. Any later entries in the file are ignored.
   */
  last: LogIndex;
  /** Number of bytes written to the .log file. `indexBytes` is the number of bytes written to the .index file. */
  bytes: number;
  indexBytes: number;
  /** The hard-linked journal file, or undefined if the segment has its own file. */
  readonly journal?: LinkedJournalFile | undefined;
  /**
   * Upper bound on the record timestamps in the segment, in milliseconds. The value may come from a record that was
   * later removed by log truncation.
   */
  maxTimestampMs: number;
  /** Whether the segment's files are deleted or scheduled for deletion. */
  isRemoved: boolean;
  /** Log compaction progress, or undefined if the segment has not been compacted. */
  readonly cleaned?: CompactionProgress | undefined;
}

/** The location of a Raft entry's frame in a segment. */
export interface FrameLocation {
  readonly index: LogIndex;
  /** Byte position in the .log file. */
  readonly position: number;
}

export interface IndexEntry {
  readonly index: number;
  readonly position: number;
  readonly offset: number;
  readonly maxTimestampMs: number;
}

export function groupDirectory(directory: string, group: RaftGroupId): string {
  return `${directory}/${String(group)}`;
}

export function segmentPath(directory: string, { first, number }: Pick<Segment, 'first' | 'number'>): string {
  return `${directory}/${String(first).padStart(20, '0')}-${String(number)}.log`;
}

export function indexPath(directory: string, segment: Pick<Segment, 'first' | 'number'>): string {
  return segmentPath(directory, segment).replace(/log$/, 'index');
}

export function encodeIndexEntry(
  { index, position, offset, maxTimestampMs }: IndexEntry,
  seed: number,
): Buffer {
  const bytes = Buffer.allocUnsafe(INDEX_ENTRY_BYTES);
  bytes.writeUIntLE(index, 0, 6);
  bytes.writeUInt32LE(position, 6);
  bytes.writeUIntLE(Math.min(offset, INDEX_ENTRY_VALUE_MAX), 10, 6);
  bytes.writeUIntLE(Math.max(0, Math.min(maxTimestampMs, INDEX_ENTRY_VALUE_MAX)), 16, 6);
  bytes.writeUInt32LE(shortCrc32(bytes, 0, INDEX_ENTRY_COVERED_BYTES, seed), INDEX_ENTRY_COVERED_BYTES);
  return bytes;
}

/** Decodes the index entry at position `at`. Returns undefined if it is corrupt. */
export function decodeIndexEntry(bytes: Buffer, at: number, seed: number): IndexEntry | undefined {
  if (at < 0 || at + INDEX_ENTRY_BYTES > bytes.length) return undefined;
  const crc = shortCrc32(bytes, at, at + INDEX_ENTRY_COVERED_BYTES, seed);
  if (crc !== bytes.readUInt32LE(at + INDEX_ENTRY_COVERED_BYTES)) return undefined;
  return {
    index: bytes.readUIntLE(at, 6),
    position: bytes.readUInt32LE(at + 6),
    offset: bytes.readUIntLE(at + 10, 6),
    maxTimestampMs: bytes.readUIntLE(at + 16, 6),
  };
}

/**
 * Returns the position of the next wide gap (see `WIDE_GAP_BYTES_MIN`), searching from index entry `nth`. Returns
 * `end` if no gap starts before `end`. CRCs are not checked, because a corrupt index entry only causes an extra
 * read.
 */
export function nextWideGap(indexEntries: Buffer, nth: number, end: number): number {
  for (
    let at = nth * INDEX_ENTRY_BYTES;
    at + 2 * INDEX_ENTRY_BYTES <= indexEntries.length;
    at += INDEX_ENTRY_BYTES
  ) {
    const position = indexEntries.readUInt32LE(at + 6);
    if (position >= end) break;
    if (indexEntries.readUIntLE(at, 6) === indexEntries.readUIntLE(at + INDEX_ENTRY_BYTES, 6))
      return position;
  }
  return end;
}

/** Returns the log index where the compacted part of a log ends, or 0 if the log has not been compacted. */
export function cleanedIndex(segments: readonly Segment[]): LogIndex {
  let index = Infinity;
  for (const { first, cleaned } of segments) {
    if (first > index) break;
    index = Math.min(index, cleaned?.upTo ?? first - 1);
  }
  return asLogIndex(index === Infinity ? 0 : index);
}
