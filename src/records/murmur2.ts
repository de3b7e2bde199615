/** Kafka's default partitioner. Maps each key to the same partition as the Kafka Java client. */

import { invariant } from '../base/invariant.js';

/** Constants of MurmurHash2 (Austin Appleby, public domain) and the seed of Kafka's Utils.murmur2. */
const MULTIPLIER = 0x5bd1e995;
const SHIFT = 24;
const SEED = 0x9747b28c;

/** Returns the MurmurHash2 of `bytes` with Kafka's seed, as a signed 32-bit integer. */
export function murmur2(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const tailBytes = bytes.length % 4;
  const tail = bytes.length - tailBytes;
  let hash = SEED ^ bytes.length;
  for (let position = 0; position < tail; position += 4) {
    let word = Math.imul(view.getInt32(position, true), MULTIPLIER);
    word = Math.imul(word ^ (word >>> SHIFT), MULTIPLIER);
    hash = Math.imul(hash, MULTIPLIER) ^ word;
  }
  if (tailBytes > 2) hash ^= view.getUint8(tail + 2) << 16;
  if (tailBytes > 1) hash ^= view.getUint8(tail + 1) << 8;
  if (tailBytes > 0) hash = Math.imul(hash ^ view.getUint8(tail), MULTIPLIER);
  hash = Math.imul(hash ^ (hash >>> 13), MULTIPLIER);
  return hash ^ (hash >>> 15);
}

/** Returns the zero-based partition for a record key. `partitionCount` must be at least 1. */
export function partitionForKey(key: Uint8Array, partitionCount: number): number {
  invariant(Number.isSafeInteger(partitionCount) && partitionCount >= 1, 'partition count out of range', {
    partitionCount,
  });
  // Clear the sign bit, as Kafka's `Utils.toPositive` does. An absolute value would give different partitions.
  return (murmur2(key) & 0x7fffffff) % partitionCount;
}
