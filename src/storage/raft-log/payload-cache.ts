/** A size-limited FIFO cache for the payloads of the newest entries of all Raft groups. */
import type { EntrySlot } from './entry-slot.js';
import { invariant } from '../../base/invariant.js';

/**
 * Minimum size of a large payload. A large payload counts as `LARGE_WEIGHT` times its size, so it is evicted
 * sooner. Large payloads are cheap to read from disk but expensive to cache. Under load they would be promoted to
 * V8's old generation, where every 64 MiB of buffers triggers a full garbage collection.
 */
const LARGE_BYTES_MIN = 32 * 1024;
const LARGE_WEIGHT = 8;

function countedBytes({ payloadBytes }: EntrySlot): number {
  return payloadBytes < LARGE_BYTES_MIN ? payloadBytes : LARGE_WEIGHT * payloadBytes;
}

/**
 * The payload cache. Slots are kept in a doubly linked list, so a truncated entry can be removed in constant time.
 */
export class PayloadCache {
  readonly #bytesMax: number;
  #bytes = 0;
  #oldest: EntrySlot | undefined;
  #newest: EntrySlot | undefined;

  /** @param bytesMax Cache capacity in payload bytes. 0 disables caching. */
  constructor(bytesMax: number) {
    invariant(bytesMax >= 0, 'the cache size must not be negative', { bytesMax });
    this.#bytesMax = bytesMax;
  }

  /** Current size of the cache in bytes. A large payload counts as `LARGE_WEIGHT` times its size. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Adds a slot whose frame has been written to the journal, and evicts the oldest slots if the cache is over
   * capacity.
   */
  add(slot: EntrySlot): void {
    invariant(
      !slot.cached && slot.live && slot.file !== undefined,
      'cannot cache the entry: it is already cached, was removed from the log, or has not been written to the journal',
    );
    slot.cached = true;
    slot.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = slot;
    else this.#newest.newer = slot;
    this.#newest = slot;
    this.#bytes += countedBytes(slot);
    while (this.#oldest !== undefined && (this.#bytes > this.#bytesMax || this.#bytesMax === 0)) {
      this.remove(this.#oldest);
    }
  }

  /** Evicts a slot's payload. Does nothing if the slot is not cached. */
  remove(slot: EntrySlot): void {
    if (!slot.cached) return;
    if (slot.older === undefined) this.#oldest = slot.newer;
    else slot.older.newer = slot.newer;
    if (slot.newer === undefined) this.#newest = slot.older;
    else slot.newer.older = slot.older;
    slot.older = undefined;
    slot.newer = undefined;
    slot.cached = false;
    slot.entry = undefined;
    this.#bytes -= countedBytes(slot);
  }
}
