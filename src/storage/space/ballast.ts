/**
 * The ballast is a zero-filled file that reserves disk space. It is truncated when a journal or checkpoint write
 * fails because the disk is full. The released space lets the broker persist Raft votes and record deletions, even
 * if another process filled the disk. The file grows again when space is available.
 *
 * The ballast reserves no space on a file system that compresses zeros.
 */
import type { FileSystem, StorageFile } from '../fs/file-system.js';
import { zeros } from '../format/journal-file.js';
import { attempt, isOutOfSpace } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/**
 * Number of increments used to grow the ballast file to its target size. Small increments avoid delaying journal
 * writes.
 */
const GROWTH_STEPS = 8;
/** Extra bytes released in addition to the size of a write, because file system metadata also needs space. */
const SPARE_BYTES = 1_048_576;

export interface BallastOptions {
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** Target size of the ballast file in bytes. 0 disables the ballast. */
  readonly bytesMax: number;
}

export class Ballast {
  readonly #options: BallastOptions;
  #file: StorageFile | undefined;
  #bytes = 0;
  /** Tail of the promise chain that serializes file operations. */
  #last: Promise<unknown> = Promise.resolve();
  #isGrowing = false;

  constructor(options: BallastOptions) {
    this.#options = options;
  }

  /**
   * Opens or creates the ballast file, and retains the space that a previous process reserved.
   *
   * @throws STORAGE_FAILED
   */
  async open(): Promise<void> {
    const { fileSystem, path, bytesMax } = this.#options;
    if (bytesMax === 0) return;
    const file = await attempt('open', path, () => fileSystem.open(path, { create: true }));
    this.#file = file;
    this.#bytes = await attempt('fstat', path, () => file.size());
  }

  /** Current size of the ballast file in bytes. This much disk space can be released. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The target size of the ballast file minus its current size, in bytes. */
  get missingBytes(): number {
    return Math.max(0, this.#options.bytesMax - this.#bytes);
  }

  /**
   * Grows the ballast file by one increment. Does nothing if the file has reached its target size or is already
   * growing.
   *
   * @throws STORAGE_FAILED
   */
  async grow(): Promise<void> {
    const file = this.#file;
    const { bytesMax, path } = this.#options;
    if (file === undefined || this.#isGrowing || this.#bytes >= bytesMax) return;
    this.#isGrowing = true;
    try {
      await this.#serialize(async () => {
        const step = Math.min(Math.ceil(bytesMax / GROWTH_STEPS), bytesMax - this.#bytes);
        try {
          await attempt('write', path, () => file.write(zeros(step), this.#bytes));
          this.#bytes += step;
        } catch (error) {
          if (!(error instanceof BellwetherError) || !isOutOfSpace(error)) throw error;
          // Discard the partially written increment.
          await this.#truncateTo(file, this.#bytes);
        }
      });
    } finally {
      this.#isGrowing = false;
    }
  }

  /**
   * Shrinks the ballast file to free disk space for a write of `bytes` bytes. If the ballast is too small, releases
   * all of it.
   *
   * @returns False if no space could be released.
   * @throws STORAGE_FAILED
   */
  async release(bytes: number): Promise<boolean> {
    const file = this.#file;
    if (file === undefined) return false;
    return this.#serialize(async () => {
      if (this.#bytes === 0) return false;
      const left = Math.max(0, this.#bytes - bytes - SPARE_BYTES);
      if (!(await this.#truncateTo(file, left))) return false;
      this.#bytes = left;
      return true;
    });
  }

  /**
   * Truncates the ballast file. Returns false if the truncation fails because the disk is full, which can happen on
   * a copy-on-write file system.
   */
  async #truncateTo(file: StorageFile, bytes: number): Promise<boolean> {
    try {
      await attempt('truncate', this.#options.path, () => file.truncate(bytes));
      return true;
    } catch (error) {
      if (error instanceof BellwetherError && isOutOfSpace(error)) return false;
      throw error;
    }
  }

  /** Closes the ballast file and leaves it on disk for the next process. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) await this.#serialize(() => file.close());
  }

  #serialize<T>(act: () => Promise<T>): Promise<T> {
    const done = this.#last.then(act);
    this.#last = done.catch(() => undefined);
    return done;
  }
}
