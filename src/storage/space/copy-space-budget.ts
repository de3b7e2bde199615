/**
 * Decides whether there is enough disk space to copy a journal file into segments. Also decides how much reserved
 * space to release from the ballast file for the copy. The space is regained when the copied journal file is
 * deleted.
 */
import type { Ballast } from './ballast.js';
import { checkpointPath } from '../segments/checkpoint.js';
import { isOutOfSpace } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Minimum disk space that must remain free after a copy. */
const FREE_BYTES_MIN = 16_777_216;
/** Copies up to this size are attempted regardless of the free disk space. */
const SMALL_COPY_BYTES = 1_048_576;

export class CopySpaceBudget {
  readonly #ballast: Ballast;
  #freeBytes: number | undefined;

  constructor(ballast: Ballast) {
    this.#ballast = ballast;
  }

  /** Updates the free disk space. Pass the number of free bytes if space is low, and undefined otherwise. */
  setFreeBytes(freeBytes: number | undefined): void {
    this.#freeBytes = freeBytes;
  }

  get isLow(): boolean {
    return this.#freeBytes !== undefined;
  }

  /** Adds `bytes` of reclaimed space to the free disk space. */
  regained(bytes: number): void {
    if (this.#freeBytes !== undefined) this.#freeBytes += bytes;
  }

  /**
   * Returns whether there is enough disk space to copy a journal file into segments.
   *
   * @param wantedBytes Returns the size of the copy. If `isEstimate` is true, it returns a cheap upper bound
   * instead.
   * @param releasedBytes Number of ballast bytes released for this copy. If not 0, the copy must fit within this
   * size.
   */
  allows(wantedBytes: (isEstimate: boolean) => number, releasedBytes: number): boolean {
    const freeBytes = this.#freeBytes ?? Infinity;
    const hasSpace = (bytes: number): boolean => releasedBytes === 0 && freeBytes >= bytes + FREE_BYTES_MIN;
    if (hasSpace(wantedBytes(true))) return true;
    const bytes = wantedBytes(false);
    return bytes <= Math.max(releasedBytes, SMALL_COPY_BYTES) || hasSpace(bytes);
  }

  /**
   * Releases disk space from the ballast file for copying a journal file. If disk space is reported as low, the
   * copy may use at most half of the ballast. Otherwise it may use at most `SMALL_COPY_BYTES`.
   *
   * @param wantedBytes Size of the copy, or undefined if no copy is waiting for space.
   * @param isCheckpointDue Whether a checkpoint failed because the disk is full. If true, space is released even
   * without a copy.
   * @returns The number of bytes released, or 0.
   */
  async releaseBallast(wantedBytes: number | undefined, isCheckpointDue: boolean): Promise<number> {
    const bytesMax = this.isLow ? this.#ballast.bytes / 2 : SMALL_COPY_BYTES;
    const releasesForCopy = wantedBytes !== undefined && wantedBytes <= bytesMax;
    const releasedBytes = releasesForCopy
      ? Math.max(wantedBytes, SMALL_COPY_BYTES)
      : isCheckpointDue
        ? SMALL_COPY_BYTES
        : 0;
    return releasedBytes > 0 && (await this.#ballast.release(releasedBytes)) ? releasedBytes : 0;
  }
}

/**
 * Returns whether an error is a retryable disk-full error. A failed fsync is normally not retryable, because it is
 * unknown which data was written. An fsync of the temporary checkpoint file is retryable, because the retry
 * rewrites the whole file.
 */
export function isRetryableDiskFull(error: unknown): boolean {
  if (!(error instanceof BellwetherError)) return false;
  const { file, errno } = error.metadata;
  const isOfNewCheckpoint = String(file).endsWith(`${checkpointPath('')}.tmp`);
  return isOutOfSpace(error) || (errno === 'ENOSPC' && isOfNewCheckpoint);
}
