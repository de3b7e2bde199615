/**
 * Keeps the mark of the journal's end (end-mark.ts) up to date, at next to no cost: no write of the journal waits for
 * it, but the first into a new file. It follows a step in which a file grows at once, and all else once a second.
 */
import { setTimeout as delay } from 'node:timers/promises';

import {
  encodeEndMark,
  type EndMark,
  endMarkPath,
  type MarkPlace,
  type NumberedMark,
} from '../format/end-mark.js';
import type { StorageFile } from '../fs/file-system.js';
import { attempt, isNoRoom } from '../fs/storage-errors.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Pause between two marks of a journal that is written to. */
const MARK_PAUSE_MS = 1_000;

export interface EndMarkerOptions extends MarkPlace {
  /** Resolves when it is time for the next mark. Default: a second later. */
  readonly pause?: (() => Promise<void>) | undefined;
  /** The disk failed. */
  readonly onFailed: (error: BellwetherError) => void;
}

export class EndMarker {
  readonly #options: EndMarkerOptions;
  readonly #path: string;
  #file: StorageFile | undefined;
  #number = 0;
  #wanted: EndMark;
  #written: EndMark | undefined;
  /** Runs one write at a time. */
  #last: Promise<unknown> = Promise.resolve();
  #isQueued = false;
  #isPausing = false;
  #isClosed = false;

  private constructor(options: EndMarkerOptions, mark: EndMark) {
    this.#options = options;
    this.#path = endMarkPath(options.directory);
    this.#wanted = mark;
  }

  /**
   * @param before The mark that the folder has.
   * @param mark Where the journal ends, durably.
   * @throws STORAGE_FAILED
   */
  static async open(
    options: EndMarkerOptions,
    before: NumberedMark | undefined,
    mark: EndMark,
  ): Promise<EndMarker> {
    const marker = new EndMarker(options, mark);
    if (before !== undefined) {
      marker.#number = before.number;
      marker.#file = await marker.#open();
    }
    await marker.#write();
    marker.#restAWhile();
    return marker;
  }

  /** A new file was begun. What goes into it waits for this. @throws STORAGE_FAILED */
  async began(mark: EndMark): Promise<void> {
    this.#wanted = mark;
    await this.#write();
  }

  /** What is durable so far. */
  reached(mark: EndMark): void {
    // A large batch makes the file grow each time, and has no zeros written ahead: it waits its turn.
    const isStep = mark.sizeBytes > this.#wanted.sizeBytes && mark.sizeBytes > mark.end;
    this.#wanted = mark;
    if (isStep || !this.#isPausing) this.#writeSoon();
  }

  /** @param isTrusted False leaves the mark as it is. @throws STORAGE_FAILED */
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
        this.#restAWhile();
      })
      .catch((error: unknown) => {
        if (!(error instanceof BellwetherError)) throw error;
        this.#options.onFailed(error);
      });
  }

  #restAWhile(): void {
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
        // On a full disk it is late; the journal goes on there too.
        if (!(error instanceof BellwetherError) || !isNoRoom(error)) throw error;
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
      // At its place, with an empty block beside it.
      const whole = Buffer.alloc(2 * block.length);
      block.copy(whole, at);
      await attempt('write', this.#path, () => fileSystem.writeFileDurably(this.#path, whole));
      this.#file = await this.#open();
    } else {
      // Without room it is made again, at the same place: the other block stays good.
      await attempt('synced write', this.#path, () => file.writeSynced([block], at));
    }
    this.#number = number;
    this.#written = mark;
  }

  #open(): Promise<StorageFile> {
    return attempt('open', this.#path, () => this.#options.fileSystem.open(this.#path, { create: false }));
  }
}

/** Keeps no process alive. */
async function pause(): Promise<void> {
  await delay(MARK_PAUSE_MS, undefined, { ref: false });
}
