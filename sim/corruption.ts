/**
 * Corrupts the disk of a powered-off machine (B3, B4). The broker must either repair the corruption or detect it
 * and fail to start.
 *
 * Data synced after the last end mark (storage/format/end-mark.ts) is never corrupted or removed, because recovery
 * cannot distinguish that from a torn write.
 */

import { frameSeed } from '../src/storage/format/frame-seeds.js';
import { decodeFileHeader, FILE_HEADER_BYTES, journalPath } from '../src/storage/format/journal-file.js';
import {
  decodeFrameHeader,
  emptyFrameHeader,
  FRAME_HEADER_BYTES,
  frameBytes,
} from '../src/storage/format/journal-frame.js';
import { checkpointPath } from '../src/storage/segments/checkpoint.js';
import { decodeEndMark, type EndMark, endMarkPath } from '../src/storage/format/end-mark.js';
import { JOURNAL, type SimDisk } from './runtime/disk.js';
import type { Random } from './runtime/random.js';

/** Number of bytes in a journal file header that its checksum covers. */
const COVERED_HEADER_BYTES = 68;
const IDENTITY = 'data/broker.json';
const CHECKPOINT = checkpointPath(JOURNAL);
const MARK = endMarkPath(JOURNAL);
const SEGMENTS = 'data/segments/';
/** Size of the checkpoint file's prefix: the magic number, the header size and the header checksum. */
const CHECKPOINT_HEAD_START = 16;

export interface Corruption {
  readonly what: string;
  /** Whether the broker must fail to start. If false, the broker must repair the corruption. */
  readonly isFatal: boolean;
}

/** Returns the sequence number of the first journal file that recovery reads. */
function firstNeeded(disk: SimDisk): number {
  const head = disk.synced(CHECKPOINT)?.subarray(CHECKPOINT_HEAD_START);
  if (head === undefined) return 1;
  return Number(/"sequence":(\d+)/.exec(Buffer.from(head).toString('latin1'))?.[1]);
}

/** Applies a random kind of corruption. Returns undefined if the disk has no suitable data for the chosen kind. */
export function corruptDisk(disk: SimDisk, random: Random): Corruption | undefined {
  const { sequence, at } = disk.image.lastBatch;
  if (sequence === 0 || at <= FILE_HEADER_BYTES) return undefined;
  // Skip earlier journal files, which recovery never reads and which may already be deleted.
  const first = firstNeeded(disk);
  const file = first + random.below(sequence - first + 1);
  const path = journalPath(JOURNAL, file);
  const isLast = file === sequence;
  const mark = markOf(disk, sequence);
  switch (random.below(9)) {
    case 0:
      flip(disk, path, random.below(COVERED_HEADER_BYTES), random);
      return { what: `bit flipped in the header of ${path}`, isFatal: true };
    case 1: {
      if (isLast && mark === undefined) return undefined;
      const size = random.below(isLast ? (mark?.sizeBytes ?? 0) : endOfFrames(disk, path));
      disk.corrupt(path, (bytes) => bytes.slice(0, size));
      return { what: `${path} truncated at byte ${String(size)}`, isFatal: true };
    }
    case 2:
      if (isLast && mark === undefined) return undefined;
      disk.lose(path);
      return { what: `${path} deleted`, isFatal: true };
    case 3:
      if (random.chance(0.5)) disk.lose(IDENTITY);
      else disk.corrupt(IDENTITY, (bytes) => bytes.slice(0, random.below(bytes.length - 2)));
      return { what: `${IDENTITY} truncated or deleted`, isFatal: true };
    case 4: {
      const size = disk.synced(path)?.length ?? 0;
      const last = framesOf(disk, path).at(-1);
      const end = last === undefined ? FILE_HEADER_BYTES : last.at + frameBytes(last.payloadBytes);
      if (size <= end) return undefined;
      flip(disk, path, end + random.below(size - end), random);
      return { what: 'bit flipped after the last frame', isFatal: false };
    }
    case 5: {
      const size = disk.synced(CHECKPOINT)?.length ?? 0;
      if (size === 0) return undefined;
      flip(disk, CHECKPOINT, random.below(size), random);
      return { what: `bit flipped in ${CHECKPOINT}`, isFatal: true };
    }
    case 6: {
      // Remove the tail of the journal at a frame boundary, so that the rest looks like a valid earlier journal.
      if (mark === undefined) return undefined;
      for (let gone = file + 1; gone <= sequence; gone++) disk.lose(journalPath(JOURNAL, gone));
      const frames = framesOf(disk, path);
      const size = frames[random.below(frames.length)]?.at ?? FILE_HEADER_BYTES;
      disk.corrupt(path, (bytes) => bytes.slice(0, size));
      return { what: `journal truncated at byte ${String(size)} of ${path}`, isFatal: true };
    }
    case 7: {
      const size = disk.synced(MARK)?.length ?? 0;
      if (size === 0) return undefined;
      flip(disk, MARK, random.below(size), random);
      return { what: `bit flipped in ${MARK}`, isFatal: false };
    }
    default: {
      const position = pickCovered(disk, path, isLast ? Math.max(at, mark?.end ?? 0) : Infinity, random);
      if (position === undefined) return undefined;
      flip(disk, path, position, random);
      return { what: `bit flipped in ${path} at byte ${String(position)}`, isFatal: true };
    }
  }
}

/**
 * Flips a bit in a random segment, which the broker must repair.
 * @returns A description of the corruption, or undefined if the disk has no segments.
 */
export function corruptSegment(disk: SimDisk, random: Random): string | undefined {
  // Skip the metadata group, whose segments are read at startup before the broker can reach a peer to repair them.
  const segments = disk
    .syncedUnder(SEGMENTS)
    .filter((path) => !path.startsWith(`${SEGMENTS}0/`) && (disk.synced(path)?.length ?? 0) > 0);
  if (segments.length === 0) return undefined;
  const path = random.pick(segments);
  const position = random.below(disk.synced(path)?.length ?? 0);
  flip(disk, path, position, random);
  return `bit flipped in ${path} at byte ${String(position)}`;
}

/** Returns the end mark of a journal file, or undefined if the mark is missing or refers to another file. */
function markOf(disk: SimDisk, sequence: number): EndMark | undefined {
  const marks = disk.synced(MARK);
  const file = disk.synced(journalPath(JOURNAL, sequence));
  const header = file && decodeFileHeader(Buffer.from(file.buffer, file.byteOffset, file.byteLength));
  if (marks === undefined || header === undefined) return undefined;
  const mark = decodeEndMark(MARK, marks, header.incarnation);
  return mark.sequence === sequence ? mark : undefined;
}

function flip(disk: SimDisk, path: string, position: number, random: Random): void {
  const bit = 1 << random.below(8);
  disk.corrupt(path, (bytes) => {
    bytes[position] = (bytes[position] ?? 0) ^ bit;
    return bytes;
  });
}

interface Frame {
  readonly at: number;
  readonly payloadBytes: number;
}

function framesOf(disk: SimDisk, path: string): Frame[] {
  const synced = disk.synced(path) ?? new Uint8Array(0);
  const bytes = Buffer.from(synced.buffer, synced.byteOffset, synced.byteLength);
  const file = decodeFileHeader(bytes);
  const header = emptyFrameHeader();
  const frames: Frame[] = [];
  if (file === undefined) return frames;
  const seed = frameSeed(file.sequence, file.incarnation);
  for (let at = FILE_HEADER_BYTES; decodeFrameHeader(bytes, at, header, seed);) {
    frames.push({ at, payloadBytes: header.payloadBytes });
    at += frameBytes(header.payloadBytes);
  }
  return frames;
}

function endOfFrames(disk: SimDisk, path: string): number {
  const last = framesOf(disk, path).at(-1);
  return last === undefined ? FILE_HEADER_BYTES : last.at + FRAME_HEADER_BYTES;
}

/** Returns the position of a random checksummed byte in a frame that starts before `end`. */
function pickCovered(disk: SimDisk, path: string, end: number, random: Random): number | undefined {
  const frames = framesOf(disk, path).filter(({ at }) => at < end);
  const frame = frames[random.below(frames.length)];
  return frame && frame.at + random.below(FRAME_HEADER_BYTES + frame.payloadBytes);
}
