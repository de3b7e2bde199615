/**
 * Where the fetches of one client have come to, and in which topic. A topic that was deleted and created again has its name and
 * other records: a program that goes on at such an offset, or commits it, means the topic before.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { partitionName } from './metadata-cache.js';
import type { PartitionRef } from '../types/types-base.js';

/** Partitions remembered at most; beyond it the one fetched longest ago is forgotten, and its next offset not checked. */
const PLACES_MAX = 10_000;

export class ReadPlaces {
  readonly #places = new Map<string, { readonly nextOffset: number; readonly topicId: string }>();

  /** The topic of which `offset` is the next one to read; empty for any other offset. */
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

  /** A call about `refs` has failed: what is told once is not told again. */
  failed(refs: readonly PartitionRef[], error: unknown): void {
    if (!(error instanceof BellwetherError) || error.reason !== 'UNKNOWN_TOPIC_ID') return;
    for (const ref of refs) this.#places.delete(partitionName(ref));
  }
}
