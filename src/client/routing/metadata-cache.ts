/** Client-side cache of partition leaders. A cached leader is replaced only by a leader with a higher term. */
import type { LeaderHint } from '../../errors/bellwether-error.js';
import type { PartitionRef } from '../types/types.js';

/**
 * Maximum number of cached partitions. At the limit, the oldest entry is evicted. An evicted leader is looked up
 * again on demand.
 */
export const CACHED_PARTITIONS_MAX = 65_536;

/** Cached leader of a partition. */
export interface CachedLeader {
  /** Advertised address of the leader, as HOST:PORT. */
  readonly address: string;
  readonly term: number;
  /** Whether the leader reported that it cannot reach a quorum. If so, other brokers may know a newer leader. */
  readonly isSuspect?: boolean;
}

/** Partition leaders by topic and partition. */
export class MetadataCache {
  readonly #leaders = new Map<string, CachedLeader>();

  leader(ref: PartitionRef): CachedLeader | undefined {
    return this.#leaders.get(partitionName(ref));
  }

  /**
   * Caches a leader if its term is higher than the cached term (KIP-951). Accepting a stale leader hint could cause
   * a redirect loop.
   *
   * @returns Whether the cache was updated.
   */
  updateIfNewer(ref: PartitionRef, hint: Pick<LeaderHint, 'address' | 'term'>): boolean {
    const known = this.leader(ref);
    if (hint.address === '' || (known !== undefined && hint.term <= known.term)) return false;
    if (known === undefined && this.#leaders.size >= CACHED_PARTITIONS_MAX) this.#evictOldest();
    this.#leaders.set(partitionName(ref), { address: hint.address, term: hint.term });
    return true;
  }

  /**
   * Sets or clears `isSuspect` if the cached leader is at `address`. Before using a suspect leader, the client asks
   * another broker whether the leader has changed.
   */
  markSuspect(ref: PartitionRef, address: string, isSuspect = true): void {
    const known = this.leader(ref);
    if (known?.address !== address) return;
    this.#leaders.set(partitionName(ref), { address, term: known.term, isSuspect });
  }

  invalidate(ref: PartitionRef): void {
    this.#leaders.delete(partitionName(ref));
  }

  /**
   * Evicts all cache entries that point to `address`, so that requests for other partitions do not also time out on
   * a failed broker.
   */
  invalidateBroker(address: string): void {
    for (const [partition, leader] of this.#leaders) {
      if (leader.address === address) this.#leaders.delete(partition);
    }
  }

  #evictOldest(): void {
    const [oldest] = this.#leaders.keys();
    if (oldest !== undefined) this.#leaders.delete(oldest);
  }
}

/** Returns "topic/partition". The result is a unique key, because topic names cannot contain a slash. */
export function partitionName({ topic, partition }: PartitionRef): string {
  return `${topic}/${partition}`;
}

/** Returns whether a topic is internal. As in Kafka, the names of internal topics start with two underscores. */
export function isInternal(topic: string): boolean {
  return topic.startsWith('__');
}
