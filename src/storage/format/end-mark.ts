/**
 * The end mark is a separate file that stores a lower bound on the journal's end position. Recovery uses it to
 * detect that the newest journal file is missing or truncated. Without it, a truncated journal would look like a
 * valid older one.
 *
 * Writes alternate between two blocks, so a crash during one write leaves the other block intact. All numbers are
 * little-endian.
 *
 * | byte | size | field                                                        |
 * | ---- | ---- | ------------------------------------------------------------ |
 * | 0    | 8    | magic, "BWJOUEND"                                            |
 * | 8    | 4    | format version, 1                                            |
 * | 12   | 6    | mark number, from 1; the block with the higher number is used |
 * | 18   | 6    | sequence number of the newest journal file                   |
 * | 24   | 6    | size of that file, including preallocated space              |
 * | 30   | 6    | position after the last frame of that file                   |
 * | 36   | 4    | CRC-32 of bytes 0..36, seeded with the incarnation's CRC-32  |
 *
 * The magic, format version and CRC have the same positions in every format version.
 *
 * Invariant: the end mark describes only durable data, so it can lag the journal but is never ahead of it. It also
 * remains valid when the first release, which ignores the file, appends to the journal.
 */
import { crc32 } from './crc32.js';

import type { FileSystem } from '../fs/file-system.js';
import { journalPath } from './journal-file.js';
import { attempt, journalTailMissing, unsupportedFormatError, storageCorrupt } from '../fs/storage-errors.js';
import { checkFormatVersion } from '../../raft/unsupported-format.js';

const MAGIC = Buffer.from('BWJOUEND', 'latin1');
const FORMAT_VERSION = 1;
const COVERED_BYTES = 36;
/** Size of each end mark block, chosen so that the two blocks never share a disk sector. */
const BLOCK_BYTES = 4096;
const BLOCKS = 2;

export interface EndMark {
  /** Sequence number of the newest journal file. */
  readonly sequence: number;
  readonly sizeBytes: number;
  /** File position after the last frame. */
  readonly end: number;
}

/** An end mark and its mark number. The number increases with each write of the end mark. */
export interface NumberedMark extends EndMark {
  readonly number: number;
}

export interface EndMarkLocation {
  readonly fileSystem: FileSystem;
  /** The journal directory. */
  readonly directory: string;
  readonly incarnation: string;
}

export function endMarkPath(directory: string): string {
  return `${directory}/end`;
}

/**
 * Reads the current end mark. Returns undefined if the file does not exist, for example because the first release
 * created the data directory.
 *
 * @throws The errors of `decodeEndMark`.
 */
export async function readEndMark(location: EndMarkLocation): Promise<NumberedMark | undefined> {
  const path = endMarkPath(location.directory);
  const found = await attempt('read', path, () => location.fileSystem.readFile(path));
  return found && decodeEndMark(path, found, location.incarnation);
}

/**
 * Decodes the two blocks of the end mark file and returns the most recent valid mark.
 *
 * @throws STORAGE_CORRUPT if both blocks are invalid. A crash can damage at most one block.
 * @throws DATA_DIRECTORY_UNUSABLE if the format version is unsupported.
 */
export function decodeEndMark(path: string, file: Uint8Array, incarnation: string): NumberedMark {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.byteLength);
  const seed = crc32(incarnation);
  const marks = Array.from({ length: BLOCKS }, (_, nth) =>
    decode(path, bytes.subarray(nth * BLOCK_BYTES, (nth + 1) * BLOCK_BYTES), seed),
  ).filter((mark) => mark !== undefined);
  const [first, second = first] = marks;
  if (first === undefined || second === undefined)
    throw storageCorrupt(path, 0, 'both copies of the journal end mark are invalid');
  return second.number > first.number ? second : first;
}

/**
 * Verifies that the recovered journal extends at least to the position stored in the end mark.
 *
 * @param found End of the recovered journal, or undefined if there is no journal file.
 * @throws STORAGE_CORRUPT if the journal ends before the end mark.
 */
export function verifyJournalEnd(directory: string, mark: EndMark, found: EndMark | undefined): void {
  const path = journalPath(directory, mark.sequence);
  if (found === undefined || found.sequence < mark.sequence) {
    throw journalTailMissing(path, 0, 'the newest journal file is missing');
  }
  // A journal file newer than the end mark is not an error. The file was created just before a crash, or by a
  // release that does not write the end mark.
  if (found.sequence > mark.sequence) return;
  if (found.sizeBytes < mark.sizeBytes) {
    throw journalTailMissing(
      path,
      found.sizeBytes,
      `the file is truncated, expected at least ${mark.sizeBytes} bytes`,
    );
  }
  if (found.end < mark.end) {
    throw journalTailMissing(
      path,
      found.end,
      `fsynced data is missing: the file should have valid frames up to byte ${mark.end}`,
    );
  }
}

/** Encodes an end mark. Returns the encoded block and its position in the end mark file. */
export function encodeEndMark(
  mark: NumberedMark,
  incarnation: string,
): { readonly block: Buffer; readonly at: number } {
  const block = Buffer.alloc(BLOCK_BYTES);
  MAGIC.copy(block);
  block.writeUInt32LE(FORMAT_VERSION, 8);
  block.writeUIntLE(mark.number, 12, 6);
  block.writeUIntLE(mark.sequence, 18, 6);
  block.writeUIntLE(mark.sizeBytes, 24, 6);
  block.writeUIntLE(mark.end, 30, 6);
  block.writeUInt32LE(crc32(block.subarray(0, COVERED_BYTES), crc32(incarnation)), COVERED_BYTES);
  return { block, at: (mark.number % BLOCKS) * BLOCK_BYTES };
}

/** Decodes one end mark block. Returns undefined if the block is corrupt, partially written or unused. */
function decode(path: string, block: Buffer, seed: number): NumberedMark | undefined {
  if (block.length < COVERED_BYTES + 4 || !block.subarray(0, MAGIC.length).equals(MAGIC)) return undefined;
  if (block.readUInt32LE(COVERED_BYTES) !== crc32(block.subarray(0, COVERED_BYTES), seed)) return undefined;
  const unknown = checkFormatVersion('the journal end mark', block.readUInt32LE(8), FORMAT_VERSION);
  if (unknown !== undefined) throw unsupportedFormatError(path, unknown);
  return {
    number: block.readUIntLE(12, 6),
    sequence: block.readUIntLE(18, 6),
    sizeBytes: block.readUIntLE(24, 6),
    end: block.readUIntLE(30, 6),
  };
}
