/**
 * Decides whether there is enough disk space to copy a journal file into segments, and how much ballast to release
 * for the copy. Using ballast is worthwhile because the journal file is deleted after it has been copied.
 */
import type { Ballast } from './ballast.js';
import { checkpointPath } from '../segments/checkpoint.js';
import { isOutOfSpace } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Minimum disk space that must remain free after a copy. */
const FREE_BYTES_MIN = 16_777_216;
/** Maximum size of a copy that is attempted regardless of the free disk space. */
const SMALL_COPY_BYTES = 1_048_576;

export class CopySpaceBudget {
  readonly #ballast: Ballast;
  #freeBytes: number | undefined;

  constructor(ballast: Ballast) {
    this.#ballast = ballast;
  }

  /** Sets the free disk space in bytes if it is low, or undefined if it is sufficient. */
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
   * Returns whether there is enough disk space for a copy.
   *
   * @param wantedBytes Returns the size of the copy, or a cheap upper bound if its argument is true.
   * @param releasedBytes Ballast released for this copy, or 0. If ballast was released, the copy must fit within
   * it.
   */
  allows(wantedBytes: (isEstimate: boolean) => number, releasedBytes: number): boolean {
    const freeBytes = this.#freeBytes ?? Infinity;
    const hasSpace = (bytes: number): boolean => releasedBytes === 0 && freeBytes >= bytes + FREE_BYTES_MIN;
    if (hasSpace(wantedBytes(true))) return true;
    const bytes = wantedBytes(false);
    return bytes <= Math.max(releasedBytes, SMALL_COPY_BYTES) || hasSpace(bytes);
  }

  /**
   * Releases ballast for a copy. The copy may use at most half of the ballast, or at most `SMALL_COPY_BYTES` if low
   * disk space has not been reported.
   *
   * @param wantedBytes Size of the copy, or undefined if no copy is waiting for space.
   * @param isCheckpointDue Whether a checkpoint failed on a full disk, in which case ballast is also released.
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
 * Returns whether an error is a retryable disk-full error. A failed fsync is not retryable, because it is unknown
 * which data was written. The exception is the temporary checkpoint file, which a retry rewrites completely.
 */
export function isRetryableDiskFull(error: unknown): boolean {
  if (!(error instanceof BellwetherError)) return false;
  const { file, errno } = error.metadata;
  const isOfNewCheckpoint = String(file).endsWith(`${checkpointPath('')}.tmp`);
  return isOutOfSpace(error) || (errno === 'ENOSPC' && isOfNewCheckpoint);
}
