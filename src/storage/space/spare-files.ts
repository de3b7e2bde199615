/**
 * A pool of obsolete journal files for recycling. An O_DSYNC write or an fsync is faster when it overwrites
 * existing data than when it extends a file.
 *
 * A spare file keeps its old name. The sequence number in that name precedes the checkpoint, so recovery never
 * replays the file. Recovery deletes all spare files, because a crash during a rename can leave a file under both
 * its old and new names.
 */
import type { FileSystem } from '../fs/file-system.js';
import { type JournalFile, retireJournalFile } from '../format/journal-file.js';
import { attempt } from '../fs/storage-errors.js';

/**
 * Maximum number of spare journal files. Under load, two files are recycled per checkpoint interval. The third file
 * is needed when a checkpoint is late.
 */
const SPARE_FILES_MAX = 3;
/**
 * Maximum size of a spare file, as a multiple of the journal file size. A file enlarged by one very large write
 * batch would waste disk space and slow down recovery.
 */
const FILE_SIZE_FACTOR_MAX = 2;

export interface SpareFile {
  readonly path: string;
  readonly sizeBytes: number;
}

export class SpareFiles {
  readonly #fileSystem: FileSystem;
  readonly #fileBytes: number;
  readonly #files: SpareFile[] = [];

  /** @param fileBytes Target size of a journal file. */
  constructor(fileSystem: FileSystem, fileBytes: number) {
    this.#fileSystem = fileSystem;
    this.#fileBytes = fileBytes;
  }

  /** Removes a spare file from the pool and returns it, or returns undefined if the pool is empty. */
  take(): SpareFile | undefined {
    return this.#files.shift();
  }

  /** Puts an unused spare file back into the pool. The file must not have been renamed. */
  putBack(spare: SpareFile): void {
    this.#files.unshift(spare);
  }

  /**
   * Closes an obsolete journal file, and either adds the file to the pool or deletes it. A durable checkpoint must
   * cover the file. Segments that are hard links to the file are unaffected.
   *
   * @param isSpaceLow Whether disk space is low. If true, the file is always deleted.
   * @throws STORAGE_FAILED
   */
  async retire(file: JournalFile, isSpaceLow: boolean): Promise<void> {
    const { path } = file;
    const sizeBytes = await attempt('fstat', path, () => file.storage.size());
    const isUseful =
      !file.isSegment && sizeBytes >= this.#fileBytes && sizeBytes <= FILE_SIZE_FACTOR_MAX * this.#fileBytes;
    // A file with reads in progress must not be overwritten, but it can be unlinked.
    const isRecycled = isUseful && !isSpaceLow && file.readers === 0 && this.#files.length < SPARE_FILES_MAX;
    if (!isRecycled) await attempt('unlink', path, () => this.#fileSystem.remove(path));
    await retireJournalFile(file);
    if (isRecycled) this.#files.push({ path, sizeBytes });
  }

  /**
   * Deletes all spare files to free disk space.
   *
   * @returns The total size of the deleted files.
   * @throws STORAGE_FAILED
   */
  async clear(): Promise<number> {
    let bytes = 0;
    for (const { path, sizeBytes } of this.#files.splice(0)) {
      await attempt('unlink', path, () => this.#fileSystem.remove(path));
      bytes += sizeBytes;
    }
    return bytes;
  }
}
