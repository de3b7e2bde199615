/**
 * Records the next offset and topic ID of each partition that a client has fetched from. A later fetch or commit at
 * that offset includes the topic ID, so that the broker rejects it if the topic has been deleted and recreated.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { partitionName } from './metadata-cache.js';
import type { PartitionRef } from '../types/types-base.js';

/**
 * Maximum number of tracked partitions. At the limit, the least recently fetched one is evicted and its topic ID is
 * not checked.
 */
const PLACES_MAX = 10_000;

export class ReadPlaces {
  readonly #places = new Map<string, { readonly nextOffset: number; readonly topicId: string }>();

  /**
   * Returns the topic ID of the last fetch if `offset` is that fetch's next offset, and an empty string otherwise.
   */
  topicIdAt(ref: PartitionRef, offset: number): string {
    const place = this.#places.get(partitionName(ref));
    return place?.nextOffset === offset ? place.topicId : '';
  }

  fetched(ref: PartitionRef, nextOffset: number, topicId: string): void {
    const name = partitionName(ref);
    this.#places.delete(name);
    if (topicId === '' || nextOffset === 0) return;
    this.#places.set(name, { nextOffset, topicId });
    if (this.#places.size <= PLACES_MAX) return;
    const [oldest] = this.#places.keys();
    if (oldest !== undefined) this.#places.delete(oldest);
  }

  /** Clears the positions of `refs` after an UNKNOWN_TOPIC_ID error, so that the error is reported only once. */
  failed(refs: readonly PartitionRef[], error: unknown): void {
    if (!(error instanceof BellwetherError) || error.reason !== 'UNKNOWN_TOPIC_ID') return;
    for (const ref of refs) this.#places.delete(partitionName(ref));
  }
}
