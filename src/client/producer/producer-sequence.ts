/**
 * Tracks the producer ID, epoch and sequence numbers of an idempotent producer. The broker uses these values to
 * deduplicate a partition's batches (KIP-98). If a failed batch leaves a permanent sequence gap, the producer bumps
 * the epoch and restarts at sequence 0 (KIP-360). Brokers track the epoch separately for each partition.
 */
import type { BatchProducer } from '../../records/batch-header.js';

/** Size of the sequence number space. Sequence numbers are int32 values that wrap around to 0. */
const SEQUENCES = 2 ** 31;

/** Highest producer epoch. Epochs are int16 values. */
const EPOCH_MAX = 32_767;

/** Returns a copy of `producer` whose base sequence is advanced by `recordCount`. */
export function advanceSequence(producer: BatchProducer, recordCount: number): BatchProducer {
  return { ...producer, baseSequence: (producer.baseSequence + recordCount) % SEQUENCES };
}

/** Allocates the sequence numbers of one partition. */
export class ProducerSequence {
  readonly #id: number;
  #epoch = 0;
  #next = 0;

  constructor(id: number) {
    this.#id = id;
  }

  /** Reserves sequence numbers for `recordCount` records, and returns the producer fields for their batch. */
  take(recordCount: number): BatchProducer {
    const producer = { id: this.#id, epoch: this.#epoch, baseSequence: this.#next };
    this.#next = (this.#next + recordCount) % SEQUENCES;
    return producer;
  }

  /**
   * Bumps the producer epoch and resets the sequence number to 0. Returns false if the epoch has reached its
   * maximum. The partition then needs a new producer ID.
   */
  bump(): boolean {
    if (this.#epoch === EPOCH_MAX) return false;
    this.#epoch += 1;
    this.#next = 0;
    return true;
  }
}
