/** Puts segments in the place of others, between the checkpoints that name them. */
import type { Segment } from '../format/segment.js';
import type { SegmentCopier } from './segment-copier.js';
import type { StoredLog } from './stored-log.js';

export class SegmentKeeper {
  readonly #copier: SegmentCopier;
  /** The one that is being made. */
  #checkpoint: Promise<void> | undefined;
  /** Called once no segment is being written. */
  #onEnd: (() => void) | undefined;

  constructor(copier: SegmentCopier) {
    this.#copier = copier;
  }

  /** Bytes of segments that were replaced, and are on the disk until the next checkpoint. */
  get replacedBytes(): number {
    return this.#copier.replacedBytes;
  }

  /** Takes the number of a new segment, which is written to the folder of `stored` until `end` is called. */
  begin({ directory }: StoredLog): number {
    const number = this.#copier.nextNumber;
    this.#copier.nextNumber += 1;
    this.#copier.rewritten.set(number, directory);
    return number;
  }

  end(number: number): void {
    this.#copier.rewritten.delete(number);
    if (this.#copier.rewritten.size === 0) this.#onEnd?.();
  }

  /** Resolves once no segment is being written. Whoever writes some must have been told to stop. */
  async ended(): Promise<void> {
    if (this.#copier.rewritten.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onEnd = resolve;
    });
  }

  /** Makes a checkpoint. Nothing is replaced meanwhile, so that all that it names is there. */
  async checkpoint(make: () => Promise<void>): Promise<void> {
    this.#checkpoint = make();
    try {
      await this.#checkpoint;
    } finally {
      this.#checkpoint = undefined;
    }
  }

  /** Puts a durable segment in the place of others. False when one of them is gone, or was cut, since. */
  async replace(stored: StoredLog, old: readonly Segment[], by: Segment): Promise<boolean> {
    while (this.#checkpoint !== undefined) await this.#checkpoint.catch(() => undefined);
    return this.#copier.replace(stored, old, by);
  }
}
