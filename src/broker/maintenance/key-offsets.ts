/**
 * The last offset of each key in a stretch of a log: Kafka's offset map. It has room for a number of keys, and takes 24 bytes for
 * each, however long it is.
 *
 * A key is known by 16 bytes of its SHA-256: nobody can make two keys that are taken for one.
 */
import { hash } from 'node:crypto';

const DIGEST_WORDS = 4;
const WORD_BYTES = 4;
/** At least every fourth slot is free: fewer make searches long. */
const KEYS_PER_FREE_SLOT = 3;

export class KeyOffsets {
  readonly #keysMax: number;
  readonly #slots: number;
  readonly #digests: Uint32Array;
  /** One more than the offset; 0 where there is no key. */
  readonly #ends: Float64Array;
  #count = 0;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
    this.#slots = 2 ** Math.ceil(Math.log2(keysMax + Math.ceil(keysMax / KEYS_PER_FREE_SLOT)));
    this.#digests = new Uint32Array(this.#slots * DIGEST_WORDS);
    this.#ends = new Float64Array(this.#slots);
  }

  /** Whether this many more keys have a place. */
  hasRoomFor(keys: number): boolean {
    return this.#count + keys <= this.#keysMax;
  }

  /** Offsets of a key must rise. */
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

  /** Whether a later record than the one at `offset` has the key. */
  isLater(key: Uint8Array, offset: number): boolean {
    return (this.#ends[this.#slotOf(digestOf(key))] ?? 0) > offset + 1;
  }

  /** Where the key is, or would be put. */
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
