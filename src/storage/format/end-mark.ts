/**
 * How far the journal went at least, in a file of its own: so a start notices when the newest journal file is gone, or
 * was cut short. The journal itself cannot tell, as one that ends earlier looks like an earlier one.
 *
 * Two blocks take turns, so that a crash in the middle of one leaves the other. All numbers are little-endian.
 *
 * | byte | size | field                                                               |
 * | ---- | ---- | ------------------------------------------------------------------- |
 * | 0    | 8    | magic, "BWJOUEND"                                                   |
 * | 8    | 4    | format version, 1                                                   |
 * | 12   | 6    | number of the mark, from 1; the greater one counts                  |
 * | 18   | 6    | sequence of the newest journal file                                 |
 * | 24   | 6    | bytes that this file has, with the zeros written ahead              |
 * | 30   | 6    | byte behind its last frame                                          |
 * | 36   | 4    | CRC-32 of bytes 0..36, seeded with that of the folder's incarnation |
 *
 * Magic, format version and CRC stand there in every version.
 *
 * Invariant: a mark says only what is durable. So it may be late and is never ahead, and it stays true of what the
 * first release appends, which does not know it.
 */
import { crc32 } from './crc32.js';

import type { FileSystem } from '../fs/file-system.js';
import { journalPath } from './journal-file.js';
import { attempt, endMissing, ofAnotherRelease, storageCorrupt } from '../fs/storage-errors.js';
import { unknownVersion } from '../../raft/unknown-form.js';

const MAGIC = Buffer.from('BWJOUEND', 'latin1');
const FORMAT_VERSION = 1;
const COVERED_BYTES = 36;
/** No two blocks share a sector. */
const BLOCK_BYTES = 4096;
const BLOCKS = 2;

export interface EndMark {
  /** Of the newest journal file. */
  readonly sequence: number;
  readonly sizeBytes: number;
  /** Byte behind the last frame. */
  readonly end: number;
}

/** One of all marks that were written to a folder. */
export interface NumberedMark extends EndMark {
  readonly number: number;
}

export interface MarkPlace {
  readonly fileSystem: FileSystem;
  /** The journal's. */
  readonly directory: string;
  readonly incarnation: string;
}

export function endMarkPath(directory: string): string {
  return `${directory}/end`;
}

/** The mark that counts; undefined where there is none yet, as in a folder of the first release. @throws As `decodeEndMark`. */
export async function readEndMark(place: MarkPlace): Promise<NumberedMark | undefined> {
  const path = endMarkPath(place.directory);
  const found = await attempt('read', path, () => place.fileSystem.readFile(path));
  return found && decodeEndMark(path, found, place.incarnation);
}

/**
 * The newer of the marks in a file.
 *
 * @throws STORAGE_CORRUPT when both blocks are bad: no crash explains that.
 * @throws DATA_DIRECTORY_UNUSABLE when it is of a version that this release does not know.
 */
export function decodeEndMark(path: string, file: Uint8Array, incarnation: string): NumberedMark {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.byteLength);
  const seed = crc32(incarnation);
  const marks = Array.from({ length: BLOCKS }, (_, nth) =>
    decode(path, bytes.subarray(nth * BLOCK_BYTES, (nth + 1) * BLOCK_BYTES), seed),
  ).filter((mark) => mark !== undefined);
  const [first, second = first] = marks;
  if (first === undefined || second === undefined) throw storageCorrupt(path, 0, 'it has no good block');
  return second.number > first.number ? second : first;
}

/**
 * Compares what a start has found with what was there.
 *
 * @param found Undefined when there is no journal file.
 * @throws STORAGE_CORRUPT when there was more.
 */
export function checkReach(directory: string, mark: EndMark, found: EndMark | undefined): void {
  const path = journalPath(directory, mark.sequence);
  if (found === undefined || found.sequence < mark.sequence) {
    throw endMissing(path, 0, 'the file is missing, which was the newest');
  }
  // Later ones were begun by a release that knows no mark, or just before a crash.
  if (found.sequence > mark.sequence) return;
  if (found.sizeBytes < mark.sizeBytes) {
    throw endMissing(path, found.sizeBytes, `the file was cut short, it had ${mark.sizeBytes} bytes`);
  }
  if (found.end < mark.end) {
    throw endMissing(path, found.end, `what was synced there is missing, up to byte ${mark.end}`);
  }
}

/** The block of a mark, and where in the file it belongs. */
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

/** Undefined for a block that is damaged, torn, or was never written. */
function decode(path: string, block: Buffer, seed: number): NumberedMark | undefined {
  if (block.length < COVERED_BYTES + 4 || !block.subarray(0, MAGIC.length).equals(MAGIC)) return undefined;
  if (block.readUInt32LE(COVERED_BYTES) !== crc32(block.subarray(0, COVERED_BYTES), seed)) return undefined;
  const unknown = unknownVersion('the mark of the end', block.readUInt32LE(8), FORMAT_VERSION);
  if (unknown !== undefined) throw ofAnotherRelease(path, unknown);
  return {
    number: block.readUIntLE(12, 6),
    sequence: block.readUIntLE(18, 6),
    sizeBytes: block.readUIntLE(24, 6),
    end: block.readUIntLE(30, 6),
  };
}
