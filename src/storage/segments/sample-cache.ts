/** A size-limited LRU cache for the sparse indexes of segments. */
import type { Segment } from '../format/segment.js';

/** Default cache capacity of 16 MiB, which holds the indexes of about 2.5 GiB of segments. */
const DEFAULT_BYTES_MAX = 16_777_216;

export class SampleCache {
  readonly #bytesMax: number;
  /** Cached indexes by segment, least recently used first. */
  readonly #held = new Map<Segment, Buffer>();
  #bytes = 0;

  /** @param bytesMax Cache capacity in bytes. The most recently added index is retained even if it is larger. */
  constructor(bytesMax = DEFAULT_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** Returns the cached index of a segment, or undefined if it is not cached or has grown since it was cached. */
  get(segment: Segment): Buffer | undefined {
    const samples = this.#held.get(segment);
    if (samples === undefined) return undefined;
    this.#held.delete(segment);
    if (samples.length < segment.indexBytes) {
      this.#bytes -= samples.length;
      return undefined;
    }
    this.#held.set(segment, samples);
    return samples;
  }

  put(segment: Segment, samples: Buffer): void {
    this.forget(segment);
    this.#held.set(segment, samples);
    this.#bytes += samples.length;
    for (const oldest of this.#held.keys()) {
      if (this.#bytes <= this.#bytesMax || oldest === segment) break;
      this.forget(oldest);
    }
  }

  forget(segment: Segment): void {
    this.#bytes -= this.#held.get(segment)?.length ?? 0;
    this.#held.delete(segment);
  }
}
