/**
 * Opens an existing journal. Loads the checkpoint, the segments listed in the checkpoint, and the journal files
 * written after the checkpoint.
 */
import { Ballast } from '../space/ballast.js';
import { type CheckpointLocation, readCheckpoint } from '../segments/checkpoint.js';
import { verifyJournalEnd, readEndMark } from '../format/end-mark.js';
import { EndMarkWriter } from './end-mark-writer.js';
import { parentDirectory } from '../fs/file-system.js';
import type { GroupLogContext } from '../raft-log/group-log-context.js';
import {
  FILE_HEADER_BYTES,
  journalPath,
  listTemporaryFiles,
  listJournalFiles,
} from '../format/journal-file.js';
import { recoverJournal, type RecoveredJournal } from './journal-recovery.js';
import type { JournalOptions } from './journal-options.js';
import type { JournalEnd, WriterOptions } from './journal-writer.js';
import { indexPath, segmentPath } from '../format/segment.js';
import { SegmentCopier } from '../segments/segment-copier.js';
import { SpareFiles } from '../space/spare-files.js';
import { attempt, journalTailMissing, listNames, storageCorrupt } from '../fs/storage-errors.js';
import type { StoredGroup } from '../segments/stored-group.js';
import { SupersededEntries } from '../segments/superseded-entries.js';
import { probeWritable } from '../fs/usable-directory.js';
import { invariant } from '../../base/invariant.js';
import { asLogIndex, type RaftGroupId } from '../../raft/types.js';

const MEBIBYTE = 1024 * 1024;
const DEFAULT_FILE_BYTES = 64 * MEBIBYTE;
/**
 * Default preallocation increment. With a 4 MiB increment, the page cache holds the zeros in large folios, which
 * doubles the kernel's cost per fsync.
 */
const DEFAULT_PREALLOCATE_BYTES = MEBIBYTE;
/**
 * Upper limit on `fileBytes`. File positions must fit in 32 bits even when the last write batch exceeds
 * `fileBytes`.
 */
const FILE_BYTES_MAX = 1024 * MEBIBYTE;
/**
 * Upper limit on the segment size. Positions in the index must fit in 32 bits even when the last entry extends past
 * this limit.
 */
const SEGMENT_BYTES_MAX = 2048 * MEBIBYTE;

export interface OpenedJournal extends Pick<RecoveredJournal, 'files' | 'groups'> {
  readonly end: JournalEnd;
  readonly marker: EndMarkWriter;
  readonly writerOptions: WriterOptions;
  readonly place: CheckpointLocation;
  /** The segment copier, initialized from the checkpoint. */
  readonly copier: SegmentCopier;
  readonly superseded: SupersededEntries;
  readonly ballast: Ballast;
}

/**
 * Opens and recovers the journal's files. Nothing is modified until all data has been validated and all formats are
 * known to be supported.
 *
 * @throws The errors documented for `Journal.open`.
 */
export async function openFiles(
  options: JournalOptions,
  context: GroupLogContext,
  segmentBytes: (group: RaftGroupId) => number | undefined,
): Promise<OpenedJournal> {
  const { fileSystem, directory, incarnation, timeWrite } = options;
  const fileBytes = options.fileBytes ?? DEFAULT_FILE_BYTES;
  const bytesMax = options.ballastBytes ?? 0;
  const segmentBytesMax = options.segmentBytes ?? SEGMENT_BYTES_MAX;
  const preallocateBytes = options.preallocateBytes ?? DEFAULT_PREALLOCATE_BYTES;
  checkSizes(fileBytes, segmentBytesMax, preallocateBytes);
  const spares = new SpareFiles(fileSystem, fileBytes);
  const writerOptions = {
    fileSystem,
    directory,
    incarnation,
    fileBytes,
    preallocateBytes,
    spares,
    timeWrite,
  };
  const segmentsDirectory = options.segmentsDirectory ?? `${parentDirectory(directory)}/segments`;
  const place = { fileSystem, directory, segmentsDirectory, incarnation };
  const checkpoint = await readCheckpoint(place, options.formatValidator);
  const groups = checkpoint?.groups ?? new Map<RaftGroupId, StoredGroup>();
  const orphans = await findOrphanedSegments(place, groups);
  const found = await recoverJournal(writerOptions, context, checkpoint, options.formatValidator);
  const { files } = found;
  const ballast = new Ballast({ fileSystem, path: `${parentDirectory(directory)}/ballast`, bytesMax });
  let end: JournalEnd;
  let marker: EndMarkWriter;
  try {
    const mark = await readEndMark(place);
    if (mark !== undefined) verifyJournalEnd(directory, mark, found.recoveredEnd);
    raiseCommits(found, place);
    await probeWritable(fileSystem, parentDirectory(directory));
    end = await found.finishRecovery();
    await orphans.remove();
    await removeEarlierFiles(place, checkpoint?.sequence ?? 1);
    await ballast.open();
    marker = await EndMarkWriter.open(
      { ...place, pause: options.markPause, onFailed: context.onReadFailed },
      mark,
      { sequence: end.file.sequence, sizeBytes: end.allocatedBytes, end: end.position },
    );
  } catch (error) {
    for (const file of files) await file.storage.close();
    throw error;
  }
  const superseded = new SupersededEntries();
  for (const [group, { log }] of found.groups) {
    if (log.snapshot !== undefined) superseded.installed(group, log.snapshot.index);
  }
  const copier = new SegmentCopier(
    { fileSystem, segmentsDirectory, incarnation, segmentBytesMax, segmentBytes, superseded },
    groups,
    checkpoint?.nextSegment ?? 1,
  );
  return { files, groups: found.groups, end, marker, writerOptions, place, copier, superseded, ballast };
}

function checkSizes(fileBytes: number, segmentBytesMax: number, preallocateBytes: number): void {
  invariant(
    fileBytes > FILE_HEADER_BYTES && fileBytes <= FILE_BYTES_MAX,
    'the journal file size must be within the supported range',
  );
  invariant(
    segmentBytesMax > 0 && segmentBytesMax <= SEGMENT_BYTES_MAX,
    'the segment size must be within the supported range',
  );
  invariant(
    preallocateBytes > 0 && preallocateBytes <= fileBytes,
    'the preallocation increment must be within the supported range',
  );
}

/**
 * Advances each Raft group's commit index to the last applied index in the checkpoint. Applied entries are always
 * committed, even if the journal stores a lower commit index.
 */
function raiseCommits({ groups }: RecoveredJournal, { directory }: CheckpointLocation): void {
  for (const [group, found] of groups) {
    const { hardState, log, machine } = found;
    if (machine === undefined || machine.index <= hardState.commit) continue;
    if (machine.index > log.lastIndex) {
      throw journalTailMissing(
        directory,
        0,
        `the log of Raft group ${String(group)} ends before its commit index`,
      );
    }
    groups.set(group, { ...found, hardState: { ...hardState, commit: asLogIndex(machine.index) } });
  }
}

/**
 * Finds orphaned segment files, which are not listed in the checkpoint. An interrupted write or an interrupted
 * deletion can leave such files.
 *
 * @throws STORAGE_CORRUPT if a file listed in the checkpoint is missing.
 */
async function findOrphanedSegments(
  place: CheckpointLocation,
  groups: ReadonlyMap<RaftGroupId, StoredGroup>,
): Promise<{ remove(): Promise<void> }> {
  const { fileSystem, segmentsDirectory } = place;
  const listed = new Set<string>();
  for (const { log } of groups.values()) {
    for (const one of log.segments) {
      listed.add(segmentPath(log.directory, one)).add(indexPath(log.directory, one));
    }
  }
  const files: string[] = [];
  const directories: string[] = [];
  for (const name of await listNames(fileSystem, segmentsDirectory)) {
    const directory = `${segmentsDirectory}/${name}`;
    let isUsed = false;
    for (const file of await listNames(fileSystem, directory)) {
      const path = `${directory}/${file}`;
      if (listed.delete(path)) isUsed = true;
      else files.push(path);
    }
    if (!isUsed) directories.push(directory);
  }
  for (const path of listed) throw storageCorrupt(path, 0, 'the file is missing');
  const remove = async (): Promise<void> => {
    for (const path of files) await attempt('unlink', path, () => fileSystem.remove(path));
    for (const path of directories) await attempt('rmdir', path, () => fileSystem.removeDirectory(path));
  };
  return { remove };
}

/**
 * Deletes the journal files that precede the checkpoint. Also deletes temporary files left by an interrupted file
 * creation.
 */
async function removeEarlierFiles(place: CheckpointLocation, first: number): Promise<void> {
  const { fileSystem, directory } = place;
  const sequences = await listJournalFiles(fileSystem, directory);
  const earlier = sequences.filter((sequence) => sequence < first);
  const paths = earlier.map((sequence) => journalPath(directory, sequence));
  for (const path of [...paths, ...(await listTemporaryFiles(fileSystem, directory))]) {
    await attempt('unlink', path, () => fileSystem.remove(path));
  }
}
