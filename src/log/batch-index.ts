/**
 * In-memory index of a partition's record batches. Stores the Raft log index, offsets, maximum timestamp and size
 * of each batch. Performs no I/O.
 *
 * The first batch starts at the base offset, and each later batch starts at the end offset of the previous batch.
 * If log compaction removed batches, the next remaining batch covers their offsets.
 *
 * All batches in a segment are merged into one index entry, called a span. The index treats a span as a single
 * batch.
 */

import { invariant } from '../base/invariant.js';
import { asLogIndex, type LogIndex } from '../raft/types.js';
import { asOffset, type Offset } from '../records/offset.js';

/** A batch index entry. It describes one record batch or a range of consecutive batches. */
export interface BatchSpan {
  /** Log index of the first batch in the span. */
  readonly index: LogIndex;
  /** Offset of the span's last record plus one. */
  readonly endOffset: Offset;
  /** Largest record timestamp in milliseconds since the Unix epoch, or -1 if no record has a timestamp. */
  readonly maxTimestampMs: number;
  readonly bytes: number;
}

export class BatchIndex {
  #baseOffset: Offset;
  /** Log index of each batch in ascending order. `#endOffsets` holds the exclusive end offset of each batch. */
  #indexes: number[] = [];
  #endOffsets: number[] = [];
  /** Maximum timestamp of each batch in milliseconds. `#runningMaxTimestamps` holds the running maximum. */
  #maxTimestamps: number[] = [];
  #runningMaxTimestamps: number[] = [];
  /** Cumulative size in bytes at the end of each batch, counted since the batch index was created. */
  #endBytes: number[] = [];
  #removedBytes = 0;

  constructor(baseOffset: Offset) {
    this.#baseOffset = baseOffset;
  }

  get count(): number {
    return this.#indexes.length;
  }

  /** Base offset of the first batch. */
  get baseOffset(): Offset {
    return this.#baseOffset;
  }

  /** Exclusive end offset of the last batch, which is the base offset of the next batch. */
  get endOffset(): Offset {
    return this.endOfFirst(this.count);
  }

  /** Returns the exclusive end offset of the first `count` batches. */
  endOfFirst(count: number): Offset {
    return asOffset(this.#endOffsets[count - 1] ?? this.#baseOffset);
  }

  /** Returns the log index of the batch at zero-based position `nth`, or undefined if there is no such batch. */
  indexOf(nth: number): LogIndex | undefined {
    const index = this.#indexes[nth];
    return index === undefined ? undefined : asLogIndex(index);
  }

  /** Returns the largest record timestamp in the batch at position `nth`, or -1 if it has none. */
  maxTimestampMs(nth: number): number {
    return this.#maxTimestamps[nth] ?? -1;
  }

  /**
   * Largest record timestamp seen, or -1 if there is none. Includes batches that were removed from the start of the
   * index.
   */
  get largestTimestampMs(): number {
    return this.#runningMaxTimestamps.at(-1) ?? -1;
  }

  /** Returns the total size in bytes of the batches from position `nth` to the end. */
  bytesFrom(nth: number): number {
    return this.#bytesOfFirst(this.count) - this.#bytesOfFirst(nth);
  }

  push(baseOffset: Offset, { index, endOffset, maxTimestampMs, bytes }: BatchSpan): void {
    invariant(
      baseOffset >= this.endOffset,
      'the base offset of a batch must not be below the end offset of the previous batch',
      {
        base: baseOffset,
        end: this.endOffset,
      },
    );
    this.#endBytes.push(this.#bytesOfFirst(this.count) + bytes);
    this.#indexes.push(index);
    this.#endOffsets.push(endOffset);
    this.#maxTimestamps.push(maxTimestampMs);
    this.#runningMaxTimestamps.push(Math.max(maxTimestampMs, this.#runningMaxTimestamps.at(-1) ?? -1));
  }

  /** Returns the first `count` batches. */
  first(count: number): BatchSpan[] {
    return this.#indexes.slice(0, count).map((index, nth) => ({
      index: asLogIndex(index),
      endOffset: asOffset(this.#endOffsets[nth] ?? 0),
      maxTimestampMs: this.#maxTimestamps[nth] ?? -1,
      bytes: this.#bytesOfFirst(nth + 1) - this.#bytesOfFirst(nth),
    }));
  }

  /**
   * Merges the first `count` batches into one span per segment.
   *
   * @param starts First log index of each segment, in ascending order.
   * @returns The number of spans that replace the batches.
   */
  collapse(count: number, starts: readonly LogIndex[]): number {
    /** Position of the first batch of each span. `lasts` holds the position of the last batch of each span. */
    const firsts: number[] = [];
    const lasts: number[] = [];
    const maxTimestamps: number[] = [];
    let segment = 0;
    let before = -1;
    for (let nth = 0; nth < count; nth++) {
      while ((starts[segment] ?? Infinity) <= (this.#indexes[nth] ?? 0)) segment += 1;
      const isNext = segment !== before;
      if (isNext) firsts.push(nth);
      else lasts.pop();
      lasts.push(nth);
      const previousMax = isNext ? -1 : (maxTimestamps.pop() ?? -1);
      maxTimestamps.push(Math.max(previousMax, this.#maxTimestamps[nth] ?? -1));
      before = segment;
    }
    const kept = (values: readonly number[], of: readonly number[]): number[] => [
      ...of.map((nth) => values[nth] ?? 0),
      ...values.slice(count),
    ];
    this.#indexes = kept(this.#indexes, firsts);
    this.#endOffsets = kept(this.#endOffsets, lasts);
    this.#runningMaxTimestamps = kept(this.#runningMaxTimestamps, lasts);
    this.#endBytes = kept(this.#endBytes, lasts);
    this.#maxTimestamps = [...maxTimestamps, ...this.#maxTimestamps.slice(count)];
    return firsts.length;
  }

  /**
   * Replaces the batches in the non-empty range [from, to) with one span after log compaction. `bytes` is the total
   * size of the compacted batches.
   */
  cleaned(
    from: number,
    to: number,
    { maxTimestampMs, bytes }: Pick<BatchSpan, 'maxTimestampMs' | 'bytes'>,
  ): void {
    const last = to - 1;
    const savedBytes = this.#bytesOfFirst(to) - this.#bytesOfFirst(from) - bytes;
    const joined = (values: number[], value: number): number[] => [
      ...values.slice(0, from),
      value,
      ...values.slice(to),
    ];
    this.#endBytes = joined(this.#endBytes, this.#bytesOfFirst(to)).map((end, nth) =>
      nth < from ? end : end - savedBytes,
    );
    this.#indexes = joined(this.#indexes, this.#indexes[from] ?? 0);
    this.#endOffsets = joined(this.#endOffsets, this.#endOffsets[last] ?? 0);
    this.#runningMaxTimestamps = joined(this.#runningMaxTimestamps, this.#runningMaxTimestamps[last] ?? -1);
    this.#maxTimestamps = joined(this.#maxTimestamps, maxTimestampMs);
  }

  truncateFrom(index: LogIndex): void {
    while ((this.#indexes.at(-1) ?? -1) >= index) {
      this.#indexes.pop();
      this.#endOffsets.pop();
      this.#maxTimestamps.pop();
      this.#runningMaxTimestamps.pop();
      this.#endBytes.pop();
    }
  }

  /** Removes the first `count` batches from the index. */
  removeFirst(count: number): void {
    this.#baseOffset = this.endOfFirst(count);
    this.#removedBytes = this.#bytesOfFirst(count);
    this.#indexes.splice(0, count);
    this.#endOffsets.splice(0, count);
    this.#maxTimestamps.splice(0, count);
    this.#runningMaxTimestamps.splice(0, count);
    this.#endBytes.splice(0, count);
  }

  /** Returns the number of batches whose log index is at most `index`. Uses binary search. */
  countUpToIndex(index: LogIndex): number {
    return binarySearch(0, this.count, (nth) => (this.#indexes[nth] ?? Infinity) > index);
  }

  /** Returns the number of batches whose end offset is at most `offset`. Uses binary search. */
  countUpTo(offset: Offset): number {
    return binarySearch(0, this.count, (nth) => (this.#endOffsets[nth] ?? Infinity) > offset);
  }

  /** Returns how many of the oldest batches can be deleted while retaining at least `bytes`. Uses binary search. */
  countBeyond(bytes: number): number {
    return binarySearch(0, this.count, (nth) => this.bytesFrom(nth + 1) < bytes);
  }

  /**
   * Searches from position `from` for the first batch with a maximum timestamp of at least `timestampMs`. Returns
   * the batch's position, or `count` if no batch matches.
   *
   * Timestamps are not monotonic, so the binary search uses the running maximum timestamp. That maximum can come
   * from a removed batch or from a batch before `from`. Only in that case does the search continue with a linear
   * scan.
   */
  firstAtTime(from: number, timestampMs: number): number {
    const { count } = this;
    let nth = binarySearch(
      from,
      count,
      (each) => (this.#runningMaxTimestamps[each] ?? Infinity) >= timestampMs,
    );
    while (nth < count && (this.#maxTimestamps[nth] ?? -1) < timestampMs) nth += 1;
    return nth;
  }

  /**
   * Finds the last batch in [from, to) that has a timestamp, and returns its position plus one. Returns `from` if
   * no batch in the range has a timestamp.
   */
  endOfTimed(from: number, to: number): number {
    let end = to;
    while (end > from && (this.#maxTimestamps[end - 1] ?? -1) < 0) end -= 1;
    return end;
  }

  #bytesOfFirst(count: number): number {
    return this.#endBytes[count - 1] ?? this.#removedBytes;
  }
}

/** Returns the first number in [low, high) that satisfies the monotonic predicate, or `high` if none does. */
function binarySearch(low: number, high: number, predicate: (nth: number) => boolean): number {
  while (low < high) {
    const middle = (low + high) >> 1;
    if (predicate(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
