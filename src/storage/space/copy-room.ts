/**
 * Decides whether there is enough disk space to copy a journal file into segments, and how much ballast to release
 * for the copy. Using ballast is worthwhile because the journal file is deleted after it has been copied.
 */
import type { Ballast } from './ballast.js';
import { checkpointPath } from '../segments/checkpoint.js';
import { isNoRoom } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Minimum disk space that must remain free after a copy. */
const FREE_BYTES_MIN = 16_777_216;
/** Maximum size of a copy that is attempted regardless of the free disk space. */
const MODEST_BYTES = 1_048_576;

export class CopyRoom {
  readonly #ballast: Ballast;
  #freeBytes: number | undefined;

  constructor(ballast: Ballast) {
    this.#ballast = ballast;
  }

  /** Sets the free disk space in bytes if it is low, or undefined if it is sufficient. */
  tell(freeBytes: number | undefined): void {
    this.#freeBytes = freeBytes;
  }

  get isTight(): boolean {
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
  allows(wantedBytes: (isEstimate: boolean) => number, lentBytes: number): boolean {
    const freeBytes = this.#freeBytes ?? Infinity;
    const hasRoom = (bytes: number): boolean => lentBytes === 0 && freeBytes >= bytes + FREE_BYTES_MIN;
    if (hasRoom(wantedBytes(true))) return true;
    const bytes = wantedBytes(false);
    return bytes <= Math.max(lentBytes, MODEST_BYTES) || hasRoom(bytes);
  }

  /**
   * Releases ballast for a copy. The copy may use at most half of the ballast, or at most `SMALL_COPY_BYTES` if low
   * disk space has not been reported.
   *
   * @param wantedBytes Size of the copy, or undefined if no copy is waiting for space.
   * @param isCheckpointDue Whether a checkpoint failed on a full disk, in which case ballast is also released.
   * @returns The number of bytes released, or 0.
   */
  async lend(wantedBytes: number | undefined, isCheckpointDue: boolean): Promise<number> {
    const bytesMax = this.isTight ? this.#ballast.bytes / 2 : MODEST_BYTES;
    const isCopyLent = wantedBytes !== undefined && wantedBytes <= bytesMax;
    const lentBytes = isCopyLent ? Math.max(wantedBytes, MODEST_BYTES) : isCheckpointDue ? MODEST_BYTES : 0;
    return lentBytes > 0 && (await this.#ballast.giveBack(lentBytes)) ? lentBytes : 0;
  }
}

/**
 * Returns whether an error is a retryable disk-full error. A failed fsync is not retryable, because it is unknown
 * which data was written. The exception is the temporary checkpoint file, which a retry rewrites completely.
 */
export function ranOut(error: unknown): boolean {
  if (!(error instanceof BellwetherError)) return false;
  const { file, errno } = error.metadata;
  const isOfNewCheckpoint = String(file).endsWith(`${checkpointPath('')}.tmp`);
  return isNoRoom(error) || (errno === 'ENOSPC' && isOfNewCheckpoint);
}
