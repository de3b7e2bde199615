/**
 * Tracks an upper bound on the append time of records, using this broker's clock. If a record has a timestamp in
 * the future, time-based retention uses this bound instead. Performs no I/O.
 */
import type { Offset } from '../records/offset.js';

/**
 * Maximum number of (offset, time) samples, called marks. When the limit is exceeded, every second mark is dropped.
 * The interval between marks therefore grows over time.
 */
const MARKS_MAX = 64;

/** An observation that all records below `endOffset` were appended before `atMs`. */
interface Mark {
  readonly endOffset: Offset;
  readonly atMs: number;
}

export class AppendTimes {
  /** Append-time marks in ascending offset order. */
  #marks: readonly Mark[] = [];

  /** Records that the high watermark is `endOffset` at time `nowMs`. */
  record(endOffset: Offset, nowMs: number): void {
    if (endOffset <= (this.#marks.at(-1)?.endOffset ?? 0)) return;
    const marks = [...this.#marks, { endOffset, atMs: nowMs }];
    // Always retain the newest mark. Otherwise, the next call would recreate that mark with a later time.
    this.#marks =
      marks.length <= MARKS_MAX ? marks : marks.filter((_, nth) => (marks.length - nth) % 2 === 1);
  }

  /**
   * Returns an upper bound on the append time of all records below `endOffset`, or Infinity if none is known yet.
   */
  latestMs(endOffset: Offset): number {
    return this.#marks.find((mark) => mark.endOffset >= endOffset)?.atMs ?? Infinity;
  }
}
