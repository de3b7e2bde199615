/**
 * Defines the name and header of a journal file, and creates journal files.
 *
 * The header block occupies the first 4096 bytes, so that no frame shares a disk sector with it:
 *
 * | byte | size | field                                                                 |
 * | ---- | ---- | --------------------------------------------------------------------- |
 * | 0    | 8    | magic "BWJOURNL"                                                      |
 * | 8    | 4    | format version, 1                                                     |
 * | 12   | 6    | sequence number of the file, from 1, never reused                     |
 * | 18   | 6    | first batch: number of the first write batch in this file             |
 * | 24   | 4    | previous end: position after the last frame of the previous file, or 0 |
 * | 28   | 36   | incarnation: UUID of the data directory, in ASCII                     |
 * | 64   | 4    | CRC-32 of bytes 0..64                                                 |
 *
 * The magic, format version and CRC have the same positions in every format version.
 *
 * Recovery uses "first batch" and "previous end" to verify that the previous file is complete. The bytes after the
 * last frame are undefined. They are preallocated zeros, or stale data in a recycled file.
 *
 * A file is renamed to its final name only after its header is durable, so every journal file has a valid header.
 */
import { crc32 } from './crc32.js';
import { frameSeed } from './frame-seeds.js';

import { type FileSystem, readFully, type StorageFile } from '../fs/file-system.js';
import { attempt, listNames } from '../fs/storage-errors.js';
import { invariant } from '../../base/invariant.js';
import { type UnsupportedFormat, checkFormatVersion } from '../../raft/unsupported-format.js';

/** Size of the file header block. The first frame starts at this position. */
export const FILE_HEADER_BYTES = 4096;

const MAGIC = Buffer.from('BWJOURNL', 'latin1');
const FORMAT_VERSION = 1;
const INCARNATION_BYTES = 36;
const FIELDS_BYTES = 64;
const FILE_NAME = /^(\d{16})\.log$/;
const TEMPORARY_SUFFIX = '.new';

/** The variable fields of a journal file header. */
export interface FileHeader {
  readonly sequence: number;
  readonly firstBatch: number;
  readonly previousEnd: number;
  readonly incarnation: string;
}

/** An open journal file. */
export interface JournalFile {
  readonly sequence: number;
  readonly path: string;
  readonly storage: StorageFile;
  /** CRC seed for the frame headers in this file. */
  readonly seed: number;
  /**
   * Final end position of the file. Set when the journal rolls to the next file. The file is read-only from then
   * on.
   */
  seal: Seal | undefined;
  /** Number of asynchronous reads in progress. */
  readers: number;
  /**
   * Whether the file is retired. A retired file accepts no new reads and is closed when its pending reads complete.
   */
  isRetired: boolean;
  /** Whether the file is also hard-linked as a segment. A hard-linked file must not be recycled. */
  isSegment: boolean;
}

/** The final end position of a journal file that is no longer written to. */
export interface Seal {
  /** File position after the last frame. */
  readonly end: number;
  /** Number of the first write batch in the next file. */
  readonly nextBatch: number;
}

/** Closes a journal file as soon as it has no reads in progress. Callers must not start new reads afterwards. */
export async function retireJournalFile(file: JournalFile): Promise<void> {
  file.isRetired = true;
  if (file.readers === 0) await attempt('close', file.path, () => file.storage.close());
}

/** Reads from a journal file with `readFully`, and keeps the file open until the read completes. */
export async function readJournalFile(
  file: JournalFile,
  into: Uint8Array,
  position: number,
): Promise<number> {
  file.readers += 1;
  try {
    return await readFully(file.storage, into, position);
  } finally {
    file.readers -= 1;
    if (file.isRetired && file.readers === 0) await file.storage.close();
  }
}

export function journalPath(directory: string, sequence: number): string {
  return `${directory}/${String(sequence).padStart(16, '0')}.log`;
}

/**
 * Returns the sequence numbers of the journal files in a directory, in ascending order. Other files are ignored.
 */
export async function listJournalFiles(fileSystem: FileSystem, directory: string): Promise<number[]> {
  const names = await listNames(fileSystem, directory);
  const sequences: number[] = [];
  for (const name of names) {
    const digits = FILE_NAME.exec(name)?.[1];
    if (digits !== undefined) sequences.push(Number(digits));
  }
  return sequences.sort((a, b) => a - b);
}

/** Returns the paths of temporary files left by an interrupted journal file creation. */
export async function listTemporaryFiles(fileSystem: FileSystem, directory: string): Promise<string[]> {
  const names = await listNames(fileSystem, directory);
  return names.filter((name) => name.endsWith(TEMPORARY_SUFFIX)).map((name) => `${directory}/${name}`);
}

export async function openJournalFile(
  fileSystem: FileSystem,
  directory: string,
  header: Pick<FileHeader, 'sequence' | 'incarnation'>,
): Promise<JournalFile> {
  const path = journalPath(directory, header.sequence);
  const storage = await attempt('open', path, () => fileSystem.open(path, { create: false }));
  const { sequence, incarnation } = header;
  const seed = frameSeed(sequence, incarnation);
  return { sequence, path, storage, seed, seal: undefined, readers: 0, isRetired: false, isSegment: false };
}

function encodeFileHeader(header: FileHeader): Buffer {
  const block = Buffer.alloc(FILE_HEADER_BYTES);
  invariant(header.incarnation.length === INCARNATION_BYTES, 'the broker incarnation ID must be a UUID');
  MAGIC.copy(block);
  block.writeUInt32LE(FORMAT_VERSION, 8);
  block.writeUIntLE(header.sequence, 12, 6);
  block.writeUIntLE(header.firstBatch, 18, 6);
  block.writeUInt32LE(header.previousEnd, 24);
  block.write(header.incarnation, 28, 'latin1');
  block.writeUInt32LE(crc32(block.subarray(0, FIELDS_BYTES)), FIELDS_BYTES);
  return block;
}

/**
 * Checks the format version of a journal file, and returns a description of the version if it is unsupported.
 * Returns undefined if the version is supported or the header is corrupt.
 */
export function unknownFile(bytes: Buffer): UnsupportedFormat | undefined {
  return isFileHeader(bytes)
    ? checkFormatVersion('a journal file', bytes.readUInt32LE(8), FORMAT_VERSION)
    : undefined;
}

/**
 * Decodes a journal file header. Returns undefined if the header is incomplete, is corrupt or has an unsupported
 * version.
 */
export function decodeFileHeader(bytes: Buffer): FileHeader | undefined {
  if (!isFileHeader(bytes) || bytes.readUInt32LE(8) !== FORMAT_VERSION) return undefined;
  return {
    sequence: bytes.readUIntLE(12, 6),
    firstBatch: bytes.readUIntLE(18, 6),
    previousEnd: bytes.readUInt32LE(24),
    incarnation: bytes.toString('latin1', 28, 28 + INCARNATION_BYTES),
  };
}

/**
 * Returns whether `bytes` starts with a journal file header that has valid magic bytes and a valid CRC. The format
 * version is not checked.
 */
function isFileHeader(bytes: Buffer): boolean {
  if (bytes.length < FILE_HEADER_BYTES || !bytes.subarray(0, MAGIC.length).equals(MAGIC)) return false;
  return bytes.readUInt32LE(FIELDS_BYTES) === crc32(bytes.subarray(0, FIELDS_BYTES));
}

/**
 * Creates a journal file atomically and durably. After a crash, the file either has a valid header or does not
 * exist.
 *
 * @param preallocatedBytes Initial size of a newly created file.
 * @param spare Path of an obsolete journal file to recycle. The file gets a new header and is then renamed.
 */
export async function createJournalFile(
  fileSystem: FileSystem,
  directory: string,
  header: FileHeader,
  preallocatedBytes: number,
  spare?: string,
): Promise<JournalFile> {
  const path = journalPath(directory, header.sequence);
  const temporary = spare ?? `${path}${TEMPORARY_SUFFIX}`;
  const buffers = [encodeFileHeader(header)];
  if (spare === undefined) buffers.push(...zeros(preallocatedBytes - FILE_HEADER_BYTES));
  const create = spare === undefined;
  const storage = await attempt('open', temporary, () => fileSystem.open(temporary, { create }));
  try {
    await attempt('write', temporary, () => storage.write(buffers, 0));
    await attempt('fdatasync', temporary, () => storage.sync());
  } finally {
    await attempt('close', temporary, () => storage.close());
  }
  await attempt('rename', temporary, () => fileSystem.rename(temporary, path));
  await attempt('fsync', directory, () => fileSystem.syncDirectory(directory));
  return openJournalFile(fileSystem, directory, header);
}

const ZERO_BLOCK = Buffer.alloc(64 * 1024);

/** Returns buffers that contain `sizeBytes` zero bytes in total, or no buffers if `sizeBytes` is not positive. */
export function zeros(sizeBytes: number): Buffer[] {
  const buffers: Buffer[] = [];
  for (let rest = sizeBytes; rest > 0; rest -= ZERO_BLOCK.length) {
    buffers.push(rest >= ZERO_BLOCK.length ? ZERO_BLOCK : ZERO_BLOCK.subarray(0, rest));
  }
  return buffers;
}
