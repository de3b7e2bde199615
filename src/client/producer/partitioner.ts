/**
 * Chooses the partition for a record. Records with a key use the murmur2 hash, like Kafka's default partitioner.
 * Records without a key stick to one partition until its batch closes (KIP-480), and then move to the less loaded
 * of two random partitions.
 */
import { partitionForKey } from '../../records/murmur2.js';

/** Partitioner for one topic in one producer. */
export class Partitioner {
  readonly #partitionCount: number;
  readonly #batchesOf: (partition: number) => number;
  #sticky: number | undefined;

  /** @param batchesOf Returns the number of incomplete batches of a partition. */
  constructor(partitionCount: number, batchesOf: (partition: number) => number) {
    this.#partitionCount = partitionCount;
    this.#batchesOf = batchesOf;
  }

  partitionOf(key: Uint8Array | undefined): number {
    if (key !== undefined) return partitionForKey(key, this.#partitionCount);
    this.#sticky ??= this.#next();
    return this.#sticky;
  }

  /** Releases the sticky partition when its batch is closed. */
  sealed(partition: number): void {
    if (this.#sticky === partition) this.#sticky = undefined;
  }

  /**
   * Picks the less loaded of two random partitions. This avoids leaderless partitions, whose batches accumulate.
   */
  #next(): number {
    const one = Math.floor(Math.random() * this.#partitionCount);
    const other = Math.floor(Math.random() * this.#partitionCount);
    return this.#batchesOf(one) <= this.#batchesOf(other) ? one : other;
  }
}
