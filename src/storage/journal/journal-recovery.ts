/**
 * Opens the files of a journal from the checkpoint on, replays them, and then leaves the last one ready for the
 * next frame. Nothing is changed before all has been looked at.
 *
 * What a crash can leave is one torn batch at the very end, which is mended. Everything else is damage, and
 * refused (I23).
 */
import type { Checkpoint } from '../segments/checkpoint.js';
import type { EndMark } from '../format/end-mark.js';
import { type FileSystem, readFully } from '../fs/file-system.js';
import type { FormCheck } from '../format/form-check.js';
import { endOfData, findRemnants, type FrameScan, scanFrames } from '../format/frame-scan.js';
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
import { attempt, endMissing, ofAnotherRelease, storageCorrupt } from '../fs/storage-errors.js';
import type { GroupId } from '../../raft/types.js';

export interface FoundJournal {
  /** All open, in sequence order. */
  readonly files: JournalFile[];
  readonly groups: Map<GroupId, RecoveredGroup>;
  /** How far it goes; undefined when there is no file. */
  readonly reach: EndMark | undefined;
  /** Makes all that was found durable, and the last file, or a first one, ready for the next frame. Call it once. */
  mend(): Promise<JournalEnd>;
}

/** What the file before says that the next one must begin with. */
interface Seam {
  /** Undefined when that file is gone, and the checkpoint says so. */
  readonly file: JournalFile | undefined;
  readonly end: number;
  readonly nextBatch: number;
}

/**
 * Reads one file at a time into memory, and changes nothing. Closes all files again when it fails.
 *
 * @param checkpoint Where to begin; undefined for the first file. Files before it are left alone.
 * @param forms Left out, what is in entries and snapshots is not looked at.
 */
export async function findJournal(
  options: WriterOptions,
  context: GroupLogContext,
  checkpoint: Checkpoint | undefined,
  forms?: FormCheck,
): Promise<FoundJournal> {
  const { fileSystem, directory } = options;
  const first = checkpoint?.sequence ?? 1;
  const found = await listJournalFiles(fileSystem, directory);
  const sequences = found.filter((sequence) => sequence >= first);
  const missing = sequences.findIndex((sequence, i) => sequence !== first + i);
  if (missing >= 0 || (sequences.length === 0 && checkpoint !== undefined)) {
    const path = journalPath(directory, first + Math.max(0, missing));
    const isEnd = sequences.length === 0;
    throw (isEnd ? endMissing : storageCorrupt)(path, 0, 'the file is missing');
  }
  const files: JournalFile[] = [];
  const replay = new JournalReplay(context, checkpoint?.groups.values(), forms);
  try {
    let seam: Seam | undefined = checkpoint && { ...checkpoint.seal, file: undefined };
    for (const sequence of sequences.slice(0, -1)) {
      seam = await findEarlierFile(options, sequence, seam, files, replay);
    }
    const last = sequences.at(-1);
    const { groups } = replay;
    if (last === undefined) {
      return { files, groups, reach: undefined, mend: () => beginFile(options, files) };
    }
    return { files, groups, ...(await findLastFile(options, last, seam, files, replay)) };
  } catch (error) {
    for (const file of files) await file.storage.close();
    throw error;
  }
}

/** A file with a successor was synced to its end: frames up to where the next file says, which is checked with that. */
async function findEarlierFile(
  options: WriterOptions,
  sequence: number,
  seam: Seam | undefined,
  files: JournalFile[],
  replay: JournalReplay,
): Promise<Seam> {
  const { file, bytes } = await openAndRead(options, sequence, files);
  const header = checkedHeader(options, file, bytes, seam);
  const scan = replayFile(file, bytes, header, replay);
  file.seal = { end: scan.end, nextBatch: scan.lastBatch + 1 };
  return { file, ...file.seal };
}

async function findLastFile(
  options: WriterOptions,
  sequence: number,
  seam: Seam | undefined,
  files: JournalFile[],
  replay: JournalReplay,
): Promise<Pick<FoundJournal, 'reach' | 'mend'>> {
  const { file, bytes } = await openAndRead(options, sequence, files);
  // It got its name once its header was durable.
  if (bytes.length < FILE_HEADER_BYTES) throw endMissing(file.path, bytes.length, 'the file was cut short');
  const header = checkedHeader(options, file, bytes, seam);
  const scan = replayFile(file, bytes, header, replay);
  const { laterBatchAt, end } = findRemnants(file, bytes, scan.end);
  if (laterBatchAt !== undefined) {
    throw storageCorrupt(file.path, scan.end, `bad frame before a later write at byte ${laterBatchAt}`);
  }
  const mend = async (): Promise<JournalEnd> => {
    await mendTail(options, file, bytes, scan, end);
    const allocatedBytes = Math.max(bytes.length, scan.end);
    return { file, position: scan.end, allocatedBytes, nextBatch: scan.lastBatch + 1 };
  };
  return { reach: { sequence, sizeBytes: bytes.length, end: scan.end }, mend };
}

/**
 * Makes the last file durable as it was read, without headers of its present life behind the last good frame.
 *
 * - What was read may be in the kernel's memory only, when the process was killed before the sync; and
 *   after a failed sync the kernel takes it for clean, and a further sync would do nothing. So what may
 *   not be durable, the last batch (or the header, when there is none), is written again.
 * - What is left of a torn batch becomes zeros, as far as it has headers, so that it is never taken for frames later.
 * - So does what the crash has kept from behind the last payload: the file reaches to the end of its frames.
 * - The size may be in the kernel's memory only as well: the last bytes are written too.
 */
async function mendTail(
  options: WriterOptions,
  file: JournalFile,
  bytes: Buffer,
  scan: FrameScan,
  remnantsEnd: number,
): Promise<void> {
  const { fileSystem, directory } = options;
  const from = scan.lastBatchStart ?? 0;
  const found = bytes.subarray(from, scan.end);
  const buffers = [found, ...zeros(remnantsEnd - from - found.length)];
  await attempt('write', file.path, () => file.storage.write(buffers, from));
  const last = Math.max(scan.end, remnantsEnd, bytes.length - FRAME_ALIGNMENT_BYTES);
  const rest = zeros(bytes.length - last);
  if (rest.length > 0) await attempt('write', file.path, () => file.storage.write(rest, last));
  await attempt('fdatasync', file.path, () => file.storage.sync());
  await attempt('fsync', directory, () => fileSystem.syncDirectory(directory));
}

async function beginFile(options: WriterOptions, files: JournalFile[]): Promise<JournalEnd> {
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
 * The header of a file, which must fit the folder and the file before.
 *
 * @throws STORAGE_CORRUPT when it is damaged, or does not.
 * @throws DATA_DIRECTORY_UNUSABLE when it is of a version that this release does not know.
 */
function checkedHeader(
  options: WriterOptions,
  file: JournalFile,
  bytes: Buffer,
  seam: Seam | undefined,
): FileHeader {
  const unknown = unknownFile(bytes);
  if (unknown !== undefined) throw ofAnotherRelease(file.path, unknown);
  const header = decodeFileHeader(bytes);
  if (header === undefined) throw storageCorrupt(file.path, 0, 'the file header is bad');
  if (header.sequence !== file.sequence) {
    throw storageCorrupt(file.path, 0, `the header is that of file ${header.sequence}`);
  }
  if (header.incarnation !== options.incarnation) {
    throw storageCorrupt(
      file.path,
      0,
      `it belongs to incarnation ${header.incarnation}, not ${options.incarnation}`,
    );
  }
  if (header.previousEnd !== (seam?.end ?? 0) || header.firstBatch !== (seam?.nextBatch ?? 1)) {
    throw storageCorrupt(
      seam?.file?.path ?? file.path,
      seam?.end ?? 0,
      `frames are missing up to byte ${header.previousEnd}`,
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
 * Whether the folder holds a journal that may have remembered anything: any file beyond one that has
 * nothing behind its header.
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
