/**
 * Retries a journal write that failed because the disk is full, until the write succeeds or is aborted. If the
 * ballast file can release space, the retry is immediate. Otherwise the retry waits for a backoff. The write has
 * not been acknowledged yet, so a full disk only delays it.
 */
import { setTimeout as delay } from 'node:timers/promises';

import type { Ballast } from './ballast.js';
import { isOutOfSpace } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Backoff before retrying a write that failed because the disk is full. */
const RETRY_BACKOFF_MS = 250;

export class DiskFullRetry {
  readonly #ballast: Pick<Ballast, 'release'>;
  readonly #pause: () => Promise<void>;
  #isWaiting = false;
  #wasFull = false;

  /**
   * @param ballast The ballast file, which releases reserved disk space for a write.
   * @param pause Backoff function that resolves when the write should be retried. Defaults to a delay of 250 ms.
   */
  constructor(ballast: Pick<Ballast, 'release'>, pause: () => Promise<void> = () => delay(RETRY_BACKOFF_MS)) {
    this.#ballast = ballast;
    this.#pause = pause;
  }

  /**
   * Whether the disk is full. True if a write is waiting for disk space, or if any write has waited since the last
   * call to `freeSpaceChecked`.
   */
  get isFull(): boolean {
    return this.#isWaiting || this.#wasFull;
  }

  freeSpaceChecked(): void {
    this.#wasFull = false;
  }

  /**
   * Runs a write of `bytes` bytes and retries it while the disk is full. If `isAborted` returns true, the next
   * disk-full error is thrown instead.
   *
   * @throws STORAGE_FAILED
   */
  async write(bytes: number, write: () => Promise<void>, isAborted: () => boolean): Promise<void> {
    for (;;) {
      try {
        await write();
        this.#isWaiting = false;
        return;
      } catch (error) {
        if (!(error instanceof BellwetherError) || !isOutOfSpace(error) || isAborted()) throw error;
      }
      this.#isWaiting = true;
      this.#wasFull = true;
      if (!(await this.#ballast.release(bytes))) await this.#pause();
    }
  }
}
