/**
 * A pool of obsolete journal files for recycling. A synced write is faster when it overwrites existing data than
 * when it extends a file.
 *
 * A spare file keeps its old name, whose sequence number precedes the checkpoint, so recovery never replays it.
 * Recovery deletes all spare files, because a crash during a rename can leave one file under both its old and new
 * names.
 */
import type { FileSystem } from '../fs/file-system.js';
import { type JournalFile, retireJournalFile } from '../format/journal-file.js';
import { attempt } from '../fs/storage-errors.js';

/**
 * Maximum number of spare files. Under load two are used between checkpoints, and the third covers a late
 * checkpoint.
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

  /** @param fileBytes Size at which a journal file is full. */
  constructor(fileSystem: FileSystem, fileBytes: number) {
    this.#fileSystem = fileSystem;
    this.#fileBytes = fileBytes;
  }

  /** Removes a spare file from the pool and returns it, or returns undefined if the pool is empty. */
  take(): SpareFile | undefined {
    return this.#files.shift();
  }

  /** Returns a spare file to the pool if it was taken but not renamed. */
  putBack(spare: SpareFile): void {
    this.#files.unshift(spare);
  }

  /**
   * Closes a journal file that a durable checkpoint covers, and either adds it to the pool or deletes it. Hard
   * links to the file that are in use as segments are unaffected.
   *
   * @param isSpaceLow Whether disk space is low, in which case the file is always deleted.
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
