/** Fsyncs segment files, and deletes the files that the checkpoint no longer lists. */
import type { FileSystem } from '../fs/file-system.js';
import { indexPath, segmentPath } from '../format/segment.js';
import type { PlacedSegment, SegmentCopier } from './segment-copier.js';
import { attempt, errnoOf } from '../fs/storage-errors.js';

export async function syncFile(fileSystem: FileSystem, path: string): Promise<void> {
  const file = await attempt('open', path, () => fileSystem.open(path, { create: false }));
  try {
    await attempt('fdatasync', path, () => file.sync());
  } finally {
    await attempt('close', path, () => file.close());
  }
}

/** Deletes the obsolete segments and the directories of dropped Raft groups after a checkpoint. */
export async function removeSegments(fileSystem: FileSystem, copier: SegmentCopier): Promise<void> {
  const directories = new Set<string>();
  for (const { directory, segment } of copier.obsolete.splice(0)) {
    if (await removeSegment(fileSystem, { directory, segment })) directories.add(directory);
  }
  for (const directory of directories) {
    await attempt('fsync', directory, () => fileSystem.syncDirectory(directory));
  }
  const used = new Set([...copier.groups.values()].map(({ log }) => log.directory));
  copier.replacedBytes = 0;
  for (const directory of [...copier.droppedDirectories]) {
    // A segment rewrite is in progress in this directory, so defer the deletion to the next checkpoint.
    if ([...copier.rewritten.values()].includes(directory)) continue;
    if (!used.has(directory)) await removeIfExists(() => fileSystem.removeDirectory(directory), directory);
    if (!used.has(directory)) copier.directoryRemoved(directory);
    else copier.droppedDirectories.delete(directory);
  }
}

/**
 * Deletes a segment's files and returns whether any existed. A segment that was discarded before its first write
 * has no files, and its directory may not exist.
 */
async function removeSegment(
  fileSystem: FileSystem,
  { directory, segment }: PlacedSegment,
): Promise<boolean> {
  let existed = false;
  for (const path of [segmentPath(directory, segment), indexPath(directory, segment)]) {
    if (await removeIfExists(() => fileSystem.remove(path), path)) existed = true;
  }
  return existed;
}

/** Runs a delete operation, ignoring ENOENT. Returns whether the path existed. */
export function removeIfExists(remove: () => Promise<void>, path: string): Promise<boolean> {
  return attempt('remove', path, async () => {
    try {
      await remove();
      return true;
    } catch (error) {
      if (errnoOf(error) !== 'ENOENT') throw error;
      return false;
    }
  });
}
