/**
 * Retries a journal write that failed on a full disk until it succeeds or is aborted. The retry is immediate if
 * space could be released from the ballast, and otherwise follows a backoff. The write has not been acknowledged,
 * so a full disk causes only a delay.
 */
import { setTimeout as delay } from 'node:timers/promises';

import type { Ballast } from './ballast.js';
import { isOutOfSpace } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Backoff before retrying a write that failed on a full disk. */
const RETRY_BACKOFF_MS = 250;

export class DiskFullRetry {
  readonly #ballast: Pick<Ballast, 'release'>;
  readonly #pause: () => Promise<void>;
  #isWaiting = false;
  #wasFull = false;

  /**
   * @param ballast Releases disk space for a write, or reports that none is left.
   * @param pause Resolves when the write should be retried. Defaults to a delay of 250 ms.
   */
  constructor(ballast: Pick<Ballast, 'release'>, pause: () => Promise<void> = () => delay(RETRY_BACKOFF_MS)) {
    this.#ballast = ballast;
    this.#pause = pause;
  }

  /** Whether a write is waiting for disk space, or has had to wait since the free space was last checked. */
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
