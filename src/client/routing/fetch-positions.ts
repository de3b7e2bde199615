/**
 * Records the next offset and the topic ID of each partition that a client has fetched from. A later fetch or
 * offset commit at that offset includes the topic ID. The broker then rejects the request if the topic has been
 * deleted and recreated.
 */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { partitionName } from './metadata-cache.js';
import type { PartitionRef } from '../types/base.js';

/**
 * Maximum number of tracked partitions. At the limit, the least recently fetched partition is evicted. The topic ID
 * of an evicted partition is not checked.
 */
const POSITIONS_MAX = 10_000;

export class FetchPositions {
  readonly #positions = new Map<string, { readonly nextOffset: number; readonly topicId: string }>();

  /**
   * Returns the topic ID from the partition's last fetch, if that fetch ended at `offset`. Otherwise returns an
   * empty string.
   */
  topicIdAt(ref: PartitionRef, offset: number): string {
    const position = this.#positions.get(partitionName(ref));
    return position?.nextOffset === offset ? position.topicId : '';
  }

  fetched(ref: PartitionRef, nextOffset: number, topicId: string): void {
    const name = partitionName(ref);
    this.#positions.delete(name);
    if (topicId === '' || nextOffset === 0) return;
    this.#positions.set(name, { nextOffset, topicId });
    if (this.#positions.size <= POSITIONS_MAX) return;
    const [oldest] = this.#positions.keys();
    if (oldest !== undefined) this.#positions.delete(oldest);
  }

  /** Clears the positions of `refs` after an UNKNOWN_TOPIC_ID error, so that the error is reported only once. */
  failed(refs: readonly PartitionRef[], error: unknown): void {
    if (!(error instanceof BellwetherError) || error.reason !== 'UNKNOWN_TOPIC_ID') return;
    for (const ref of refs) this.#positions.delete(partitionName(ref));
  }
}
