/**
 * The log cleaner's offset map: a fixed-capacity hash table from each key to its latest offset, as in Kafka. Each
 * slot uses 24 bytes regardless of the key's length.
 *
 * Keys are identified by the first 16 bytes of their SHA-256 digest, so crafting a collision is infeasible.
 */
import { hash } from 'node:crypto';

const DIGEST_WORDS = 4;
const WORD_BYTES = 4;
/** Limits the load factor to 75%, because linear probing is slow at higher load factors. */
const KEYS_PER_FREE_SLOT = 3;

export class OffsetMap {
  readonly #keysMax: number;
  readonly #slots: number;
  readonly #digests: Uint32Array;
  /** Each slot stores its key's latest offset + 1. The value 0 marks an empty slot. */
  readonly #ends: Float64Array;
  #count = 0;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
    this.#slots = 2 ** Math.ceil(Math.log2(keysMax + Math.ceil(keysMax / KEYS_PER_FREE_SLOT)));
    this.#digests = new Uint32Array(this.#slots * DIGEST_WORDS);
    this.#ends = new Float64Array(this.#slots);
  }

  /** Returns whether the map has capacity for `keys` more keys. */
  hasCapacityFor(keys: number): boolean {
    return this.#count + keys <= this.#keysMax;
  }

  /** Stores the latest offset of a key. Offsets for a key must be added in increasing order. */
  put(key: Uint8Array, offset: number): void {
    const digest = digestOf(key);
    const slot = this.#slotOf(digest);
    if (this.#ends[slot] === 0) {
      this.#count += 1;
      for (let word = 0; word < DIGEST_WORDS; word++) {
        this.#digests[slot * DIGEST_WORDS + word] = digest.readUInt32LE(word * WORD_BYTES);
      }
    }
    this.#ends[slot] = offset + 1;
  }

  /** Returns whether the key has a record with a higher offset than `offset`. */
  isSuperseded(key: Uint8Array, offset: number): boolean {
    return (this.#ends[this.#slotOf(digestOf(key))] ?? 0) > offset + 1;
  }

  /**
   * Returns the slot that contains the digest. If the digest is not in the table, returns the empty slot to use for
   * insertion.
   */
  #slotOf(digest: Buffer): number {
    let slot = digest.readUInt32LE(0) & (this.#slots - 1);
    while (this.#ends[slot] !== 0 && !this.#holds(slot, digest)) slot = (slot + 1) & (this.#slots - 1);
    return slot;
  }

  #holds(slot: number, digest: Buffer): boolean {
    for (let word = 0; word < DIGEST_WORDS; word++) {
      if (this.#digests[slot * DIGEST_WORDS + word] !== digest.readUInt32LE(word * WORD_BYTES)) return false;
    }
    return true;
  }
}

function digestOf(key: Uint8Array): Buffer {
  return hash('sha256', key, 'buffer');
}
