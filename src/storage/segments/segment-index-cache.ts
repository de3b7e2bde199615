/** A size-limited LRU cache for the sparse indexes of segments. */
import type { Segment } from '../format/segment.js';

/** Default cache capacity of 16 MiB, which holds the indexes of about 2.5 GiB of segments. */
const DEFAULT_BYTES_MAX = 16_777_216;

export class SegmentIndexCache {
  readonly #bytesMax: number;
  /** Cached indexes by segment, least recently used first. */
  readonly #held = new Map<Segment, Buffer>();
  #bytes = 0;

  /**
   * @param bytesMax Cache capacity in bytes. The most recently added index is retained even if it exceeds the
   * capacity.
   */
  constructor(bytesMax = DEFAULT_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Returns the cached index of a segment. Returns undefined on a cache miss, or if the index file has grown since
   * it was cached.
   */
  get(segment: Segment): Buffer | undefined {
    const indexEntries = this.#held.get(segment);
    if (indexEntries === undefined) return undefined;
    this.#held.delete(segment);
    if (indexEntries.length < segment.indexBytes) {
      this.#bytes -= indexEntries.length;
      return undefined;
    }
    this.#held.set(segment, indexEntries);
    return indexEntries;
  }

  put(segment: Segment, indexEntries: Buffer): void {
    this.evict(segment);
    this.#held.set(segment, indexEntries);
    this.#bytes += indexEntries.length;
    for (const oldest of this.#held.keys()) {
      if (this.#bytes <= this.#bytesMax || oldest === segment) break;
      this.evict(oldest);
    }
  }

  evict(segment: Segment): void {
    this.#bytes -= this.#held.get(segment)?.length ?? 0;
    this.#held.delete(segment);
  }
}
