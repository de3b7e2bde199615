/** Makes the files of segments durable, and removes those that no checkpoint names any more. */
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

/** What the checkpoint does not name any more. */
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
    // With the next checkpoint: something is written there.
    if ([...copier.rewritten.values()].includes(directory)) continue;
    if (!used.has(directory)) await ifThere(() => fileSystem.removeDirectory(directory), directory);
    if (!used.has(directory)) copier.directoryRemoved(directory);
    else copier.droppedDirectories.delete(directory);
  }
}

/** True when there was anything: a segment that was given up before it was written has no file, and maybe no folder. */
async function removeSegment(
  fileSystem: FileSystem,
  { directory, segment }: PlacedSegment,
): Promise<boolean> {
  let wasThere = false;
  for (const path of [segmentPath(directory, segment), indexPath(directory, segment)]) {
    if (await ifThere(() => fileSystem.remove(path), path)) wasThere = true;
  }
  return wasThere;
}

/** Removes what is there, and tells whether it was. */
export function ifThere(remove: () => Promise<void>, path: string): Promise<boolean> {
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
