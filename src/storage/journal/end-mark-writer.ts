/**
 * Updates the end mark (end-mark.ts), which records the durable end position of the journal. The end mark is
 * written immediately after preallocation extends a journal file. Other updates happen at most once per second.
 * Journal writes do not wait for the end mark, except for the first write to a new file.
 */
import { setTimeout as delay } from 'node:timers/promises';

import {
  encodeEndMark,
  type EndMark,
  endMarkPath,
  type EndMarkLocation,
  type NumberedMark,
} from '../format/end-mark.js';
import type { StorageFile } from '../fs/file-system.js';
import { attempt, isOutOfSpace } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Interval between end mark updates while the journal is being written. */
const UPDATE_INTERVAL_MS = 1_000;

export interface EndMarkWriterOptions extends EndMarkLocation {
  /** Resolves when the next end mark update is due. Defaults to a delay of one second. */
  readonly pause?: (() => Promise<void>) | undefined;
  /** Called when a background write of the end mark fails. */
  readonly onFailed: (error: BellwetherError) => void;
}

export class EndMarkWriter {
  readonly #options: EndMarkWriterOptions;
  readonly #path: string;
  #file: StorageFile | undefined;
  #number = 0;
  #wanted: EndMark;
  #written: EndMark | undefined;
  /** Tail of the promise chain that serializes writes. */
  #last: Promise<unknown> = Promise.resolve();
  #isQueued = false;
  #isPausing = false;
  #isClosed = false;

  private constructor(options: EndMarkWriterOptions, mark: EndMark) {
    this.#options = options;
    this.#path = endMarkPath(options.directory);
    this.#wanted = mark;
  }

  /**
   * Opens the end mark file, creating it if necessary, and writes the current end of the journal.
   *
   * @param before The end mark currently on disk, if any.
   * @param mark The durable end of the journal.
   * @throws STORAGE_FAILED
   */
  static async open(
    options: EndMarkWriterOptions,
    before: NumberedMark | undefined,
    mark: EndMark,
  ): Promise<EndMarkWriter> {
    const marker = new EndMarkWriter(options, mark);
    if (before !== undefined) {
      marker.#number = before.number;
      marker.#file = await marker.#open();
    }
    await marker.#write();
    marker.#startInterval();
    return marker;
  }

  /**
   * Writes the end mark for a new journal file. Await this before writing frames to the file.
   *
   * @throws STORAGE_FAILED
   */
  async fileCreated(mark: EndMark): Promise<void> {
    this.#wanted = mark;
    await this.#write();
  }

  /** Reports the journal's new durable end and schedules an end mark update. */
  reached(mark: EndMark): void {
    // Update immediately only after preallocation. Every large write batch extends the file without preallocating,
    // and that growth is left to the periodic update.
    const isStep = mark.sizeBytes > this.#wanted.sizeBytes && mark.sizeBytes > mark.end;
    this.#wanted = mark;
    if (isStep || !this.#isPausing) this.#writeSoon();
  }

  /**
   * Closes the end mark file.
   *
   * @param isTrusted Whether to write the latest end mark before closing.
   * @throws STORAGE_FAILED
   */
  async close(isTrusted: boolean): Promise<void> {
    this.#isClosed = true;
    if (isTrusted) await this.#write();
    const file = this.#file;
    if (file !== undefined) await attempt('close', this.#path, () => file.close());
  }

  #writeSoon(): void {
    if (this.#isQueued || this.#isClosed) return;
    this.#isQueued = true;
    this.#write()
      .then(() => {
        this.#startInterval();
      })
      .catch((error: unknown) => {
        if (!(error instanceof BellwetherError)) throw error;
        this.#options.onFailed(error);
      });
  }

  #startInterval(): void {
    if (this.#isPausing) return;
    this.#isPausing = true;
    void (this.#options.pause ?? pause)().then(() => {
      this.#isPausing = false;
      if (this.#written !== this.#wanted) this.#writeSoon();
    });
  }

  #write(): Promise<void> {
    const done = this.#last.then(async () => {
      this.#isQueued = false;
      if (this.#written === this.#wanted) return;
      try {
        await this.#put(this.#wanted);
      } catch (error) {
        // A full disk is not fatal here. It only delays the end mark update.
        if (!(error instanceof BellwetherError) || !isOutOfSpace(error)) throw error;
      }
    });
    this.#last = done.catch(() => undefined);
    return done;
  }

  async #put(mark: EndMark): Promise<void> {
    const { fileSystem, incarnation } = this.#options;
    const number = this.#number + 1;
    const { block, at } = encodeEndMark({ ...mark, number }, incarnation);
    const file = this.#file;
    if (file === undefined) {
      // Create the file with two blocks: one holds the end mark and the other is zero-filled.
      const whole = Buffer.alloc(2 * block.length);
      block.copy(whole, at);
      await attempt('write', this.#path, () => fileSystem.writeFileDurably(this.#path, whole));
      this.#file = await this.#open();
    } else {
      // If the disk is full, the retry writes the same block, so the other block stays valid.
      await attempt('synced write', this.#path, () => file.writeSynced([block], at));
    }
    this.#number = number;
    this.#written = mark;
  }

  #open(): Promise<StorageFile> {
    return attempt('open', this.#path, () => this.#options.fileSystem.open(this.#path, { create: false }));
  }
}

/** Waits for the update interval without keeping the process alive. */
async function pause(): Promise<void> {
  await delay(UPDATE_INTERVAL_MS, undefined, { ref: false });
}
