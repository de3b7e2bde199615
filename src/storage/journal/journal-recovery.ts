/**
 * Recovers the journal: replays the files after the checkpoint and prepares the last file for appending. Nothing is
 * modified until all files have been validated.
 *
 * A crash can leave only one torn write batch at the end of the journal, which recovery discards. Any other invalid
 * data is corruption, and recovery fails (I23).
 */
import type { Checkpoint } from '../segments/checkpoint.js';
import type { EndMark } from '../format/end-mark.js';
import { type FileSystem, readFully } from '../fs/file-system.js';
import type { FormatValidator } from '../format/format-validator.js';
import { endOfData, scanTail, type FrameScan, scanFrames } from '../format/frame-scan.js';
import type { GroupLogContext } from '../raft-log/group-log-context.js';
import {
  createJournalFile,
  decodeFileHeader,
  FILE_HEADER_BYTES,
  type FileHeader,
  type JournalFile,
  journalPath,
  listJournalFiles,
  openJournalFile,
  unknownFile,
  zeros,
} from '../format/journal-file.js';
import { FRAME_ALIGNMENT_BYTES } from '../format/journal-frame.js';
import { JournalReplay, type RecoveredGroup } from './journal-replay.js';
import type { JournalEnd, WriterOptions } from './journal-writer.js';
import { attempt, journalTailMissing, unsupportedFormatError, storageCorrupt } from '../fs/storage-errors.js';
import type { RaftGroupId } from '../../raft/types.js';

export interface RecoveredJournal {
  /** The open journal files, ordered by sequence number. */
  readonly files: JournalFile[];
  readonly groups: Map<RaftGroupId, RecoveredGroup>;
  /** End of the recovered journal, or undefined if there is no journal file. */
  readonly recoveredEnd: EndMark | undefined;
  /**
   * Makes the recovered data durable and prepares the last file for appending, or creates the first file. Call this
   * once.
   */
  finishRecovery(): Promise<JournalEnd>;
}

/** The end position of the previous journal file. The header of the next file must record the same values. */
interface FileBoundary {
  /** The previous file, or undefined if the values come from the checkpoint. */
  readonly file: JournalFile | undefined;
  readonly end: number;
  readonly nextBatch: number;
}

/**
 * Reads and replays the journal files one at a time, without modifying them. Closes all files on failure.
 *
 * @param checkpoint The checkpoint to start from, or undefined to start at the first file. Earlier files are
 * ignored.
 * @param validator Validates the formats of entries and snapshots. If omitted, they are not checked.
 */
export async function recoverJournal(
  options: WriterOptions,
  context: GroupLogContext,
  checkpoint: Checkpoint | undefined,
  validator?: FormatValidator,
): Promise<RecoveredJournal> {
  const { fileSystem, directory } = options;
  const first = checkpoint?.sequence ?? 1;
  const found = await listJournalFiles(fileSystem, directory);
  const sequences = found.filter((sequence) => sequence >= first);
  const missing = sequences.findIndex((sequence, i) => sequence !== first + i);
  if (missing >= 0 || (sequences.length === 0 && checkpoint !== undefined)) {
    const path = journalPath(directory, first + Math.max(0, missing));
    const isEnd = sequences.length === 0;
    throw (isEnd ? journalTailMissing : storageCorrupt)(path, 0, 'the file is missing');
  }
  const files: JournalFile[] = [];
  const replay = new JournalReplay(context, checkpoint?.groups.values(), validator);
  try {
    let boundary: FileBoundary | undefined = checkpoint && { ...checkpoint.seal, file: undefined };
    for (const sequence of sequences.slice(0, -1)) {
      boundary = await recoverEarlierFile(options, sequence, boundary, files, replay);
    }
    const last = sequences.at(-1);
    const { groups } = replay;
    if (last === undefined) {
      return {
        files,
        groups,
        recoveredEnd: undefined,
        finishRecovery: () => createFirstFile(options, files),
      };
    }
    return { files, groups, ...(await recoverLastFile(options, last, boundary, files, replay)) };
  } catch (error) {
    for (const file of files) await file.storage.close();
    throw error;
  }
}

/**
 * Replays a journal file other than the last file. Such a file was completely fsynced and cannot have a torn write.
 * The caller verifies the returned end position against the header of the next file.
 */
async function recoverEarlierFile(
  options: WriterOptions,
  sequence: number,
  boundary: FileBoundary | undefined,
  files: JournalFile[],
  replay: JournalReplay,
): Promise<FileBoundary> {
  const { file, bytes } = await openAndRead(options, sequence, files);
  const header = checkedHeader(options, file, bytes, boundary);
  const scan = replayFile(file, bytes, header, replay);
  file.seal = { end: scan.end, nextBatch: scan.lastBatch + 1 };
  return { file, ...file.seal };
}

async function recoverLastFile(
  options: WriterOptions,
  sequence: number,
  boundary: FileBoundary | undefined,
  files: JournalFile[],
  replay: JournalReplay,
): Promise<Pick<RecoveredJournal, 'recoveredEnd' | 'finishRecovery'>> {
  const { file, bytes } = await openAndRead(options, sequence, files);
  // A journal file is renamed into place only after its header is durable. A file shorter than the header has
  // therefore lost data.
  if (bytes.length < FILE_HEADER_BYTES)
    throw journalTailMissing(file.path, bytes.length, 'the file is truncated');
  const header = checkedHeader(options, file, bytes, boundary);
  const scan = replayFile(file, bytes, header, replay);
  const { laterBatchAt, end } = scanTail(file, bytes, scan.end);
  if (laterBatchAt !== undefined) {
    throw storageCorrupt(
      file.path,
      scan.end,
      `the frame is invalid and is not a torn write, because a later write batch exists at byte ${laterBatchAt}`,
    );
  }
  const finishRecovery = async (): Promise<JournalEnd> => {
    await repairTail(options, file, bytes, scan, end);
    const allocatedBytes = Math.max(bytes.length, scan.end);
    return { file, position: scan.end, allocatedBytes, nextBatch: scan.lastBatch + 1 };
  };
  return { recoveredEnd: { sequence, sizeBytes: bytes.length, end: scan.end }, finishRecovery };
}

/**
 * Makes the recovered contents of the last journal file durable and erases the headers of a torn write.
 *
 * - Rewrites the last write batch, or the file header if there is no batch. If the process was killed before an
 *   fsync, that data may exist only in the page cache. Another fsync is not enough, because the kernel marks dirty
 *   pages as clean after a failed fsync.
 * - Zeroes a torn write batch up to its last header, so that a later scan cannot mistake it for valid frames.
 * - Restores any padding lost after the last payload, so that the last frame is complete.
 * - Rewrites the last bytes of the file, because the file size may not be durable.
 */
async function repairTail(
  options: WriterOptions,
  file: JournalFile,
  bytes: Buffer,
  scan: FrameScan,
  tornWriteEnd: number,
): Promise<void> {
  const { fileSystem, directory } = options;
  const from = scan.lastBatchStart ?? 0;
  const found = bytes.subarray(from, scan.end);
  const buffers = [found, ...zeros(tornWriteEnd - from - found.length)];
  await attempt('write', file.path, () => file.storage.write(buffers, from));
  const last = Math.max(scan.end, tornWriteEnd, bytes.length - FRAME_ALIGNMENT_BYTES);
  const rest = zeros(bytes.length - last);
  if (rest.length > 0) await attempt('write', file.path, () => file.storage.write(rest, last));
  await attempt('fdatasync', file.path, () => file.storage.sync());
  await attempt('fsync', directory, () => fileSystem.syncDirectory(directory));
}

async function createFirstFile(options: WriterOptions, files: JournalFile[]): Promise<JournalEnd> {
  const { fileSystem, directory, incarnation, preallocateBytes } = options;
  await attempt('mkdir', directory, () => fileSystem.makeDirectory(directory));
  const header = { sequence: 1, firstBatch: 1, previousEnd: 0, incarnation };
  const file = await createJournalFile(fileSystem, directory, header, preallocateBytes);
  files.push(file);
  return {
    file,
    position: FILE_HEADER_BYTES,
    allocatedBytes: Math.max(FILE_HEADER_BYTES, preallocateBytes),
    nextBatch: header.firstBatch,
  };
}

async function openAndRead(
  options: WriterOptions,
  sequence: number,
  files: JournalFile[],
): Promise<{ file: JournalFile; bytes: Buffer }> {
  const { fileSystem, directory, incarnation } = options;
  const file = await openJournalFile(fileSystem, directory, { sequence, incarnation });
  files.push(file);
  return { file, bytes: await readWhole(file) };
}

async function readWhole(file: JournalFile): Promise<Buffer> {
  const size = await attempt('fstat', file.path, () => file.storage.size());
  const bytes = Buffer.allocUnsafeSlow(size);
  const count = await attempt('read', file.path, () => readFully(file.storage, bytes, 0));
  return bytes.subarray(0, count);
}

/**
 * Decodes a journal file header and validates it against the data directory and the previous file.
 *
 * @throws STORAGE_CORRUPT if the header is corrupt or does not match.
 * @throws DATA_DIRECTORY_UNUSABLE if the format version is unsupported.
 */
function checkedHeader(
  options: WriterOptions,
  file: JournalFile,
  bytes: Buffer,
  boundary: FileBoundary | undefined,
): FileHeader {
  const unknown = unknownFile(bytes);
  if (unknown !== undefined) throw unsupportedFormatError(file.path, unknown);
  const header = decodeFileHeader(bytes);
  if (header === undefined) throw storageCorrupt(file.path, 0, 'the file header is invalid');
  if (header.sequence !== file.sequence) {
    throw storageCorrupt(file.path, 0, `the header belongs to journal file ${header.sequence}`);
  }
  if (header.incarnation !== options.incarnation) {
    throw storageCorrupt(
      file.path,
      0,
      `the file belongs to incarnation ${header.incarnation}, not ${options.incarnation}`,
    );
  }
  if (header.previousEnd !== (boundary?.end ?? 0) || header.firstBatch !== (boundary?.nextBatch ?? 1)) {
    throw storageCorrupt(
      boundary?.file?.path ?? file.path,
      boundary?.end ?? 0,
      `frames are missing: the file should have valid frames up to byte ${header.previousEnd}`,
    );
  }
  return header;
}

function replayFile(file: JournalFile, bytes: Buffer, header: FileHeader, replay: JournalReplay): FrameScan {
  return scanFrames(file, bytes, header.firstBatch, (frame, payload, position) => {
    replay.apply(file, frame, payload, position);
  });
}

/**
 * Returns whether the directory contains a journal that may hold data. Returns false if there are no journal files,
 * or if only the first file exists and it contains only a header.
 */
export async function journalHoldsFrames(fileSystem: FileSystem, directory: string): Promise<boolean> {
  const sequences = await listJournalFiles(fileSystem, directory);
  if (sequences.length === 0) return false;
  if (sequences.length > 1 || sequences[0] !== 1) return true;
  const bytes = await attempt('read', journalPath(directory, 1), () =>
    fileSystem.readFile(journalPath(directory, 1)),
  );
  if (bytes === undefined) return false;
  const whole = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return endOfData(whole, FILE_HEADER_BYTES) > FILE_HEADER_BYTES;
}
