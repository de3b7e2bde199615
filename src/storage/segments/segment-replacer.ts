/**
 * Coordinates segment replacement with checkpoints, so that no segment is replaced while a checkpoint is being
 * written.
 */
import type { Segment } from '../format/segment.js';
import type { SegmentCopier } from './segment-copier.js';
import type { StoredLog } from './stored-log.js';

export class SegmentReplacer {
  readonly #copier: SegmentCopier;
  /** The checkpoint in progress, if any. */
  #checkpoint: Promise<void> | undefined;
  /** Callback to run when the last segment rewrite completes. */
  #onEnd: (() => void) | undefined;

  constructor(copier: SegmentCopier) {
    this.#copier = copier;
  }

  /**
   * Total size of the segments that were replaced by rewrites. These segments stay on disk until the next
   * checkpoint.
   */
  get replacedBytes(): number {
    return this.#copier.replacedBytes;
  }

  /**
   * Registers a segment rewrite in the log's directory and returns the new segment's number. Call `end` when the
   * rewrite completes.
   */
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

  /**
   * Resolves when no segment rewrite is in progress. The caller must first stop the tasks that rewrite segments.
   */
  async ended(): Promise<void> {
    if (this.#copier.rewritten.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onEnd = resolve;
    });
  }

  /**
   * Writes a checkpoint and blocks segment replacement until the write completes. This ensures that every segment
   * listed in the checkpoint exists.
   */
  async checkpoint(make: () => Promise<void>): Promise<void> {
    this.#checkpoint = make();
    try {
      await this.#checkpoint;
    } finally {
      this.#checkpoint = undefined;
    }
  }

  /**
   * Replaces the segments in `old` with a new, durable segment. Returns false if any old segment was deleted or
   * truncated.
   */
  async replace(stored: StoredLog, old: readonly Segment[], by: Segment): Promise<boolean> {
    while (this.#checkpoint !== undefined) await this.#checkpoint.catch(() => undefined);
    return this.#copier.replace(stored, old, by);
  }
}
