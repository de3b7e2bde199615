/**
 * Chooses the partition for a record. Records with a key use the murmur2 hash, like Kafka's default partitioner.
 * Records without a key use sticky partitioning (KIP-480): they go to one partition until its batch is sealed. The
 * next sticky partition is the less loaded of two randomly chosen partitions.
 */
import { partitionForKey } from '../../records/murmur2.js';

/** Partitioner for one topic in one producer. */
export class Partitioner {
  readonly #partitionCount: number;
  readonly #batchesOf: (partition: number) => number;
  #sticky: number | undefined;

  /** @param batchesOf Returns the number of pending batches of a partition. */
  constructor(partitionCount: number, batchesOf: (partition: number) => number) {
    this.#partitionCount = partitionCount;
    this.#batchesOf = batchesOf;
  }

  partitionOf(key: Uint8Array | undefined): number {
    if (key !== undefined) return partitionForKey(key, this.#partitionCount);
    this.#sticky ??= this.#next();
    return this.#sticky;
  }

  /** Releases the sticky partition when its batch is sealed. */
  sealed(partition: number): void {
    if (this.#sticky === partition) this.#sticky = undefined;
  }

  /**
   * Picks the less loaded of two randomly chosen partitions. This tends to avoid leaderless partitions, because
   * their batches accumulate.
   */
  #next(): number {
    const one = Math.floor(Math.random() * this.#partitionCount);
    const other = Math.floor(Math.random() * this.#partitionCount);
    return this.#batchesOf(one) <= this.#batchesOf(other) ? one : other;
  }
}
