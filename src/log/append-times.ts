/**
 * Tracks an upper bound on the time at which records were appended, as observed by this broker. Time-based
 * retention uses the bound for records whose timestamps are in the future. Performs no I/O.
 */
import type { Offset } from '../records/offset.js';

/**
 * Maximum number of append-time marks. When the limit is exceeded, every second mark is dropped, so the spacing
 * grows with the period covered.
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
    // Always retain the newest mark. If it were dropped, the next call would recreate it with a later time.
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
