/** Serializes idempotent producer state for a partition snapshot (partition-snapshot.ts). Performs no I/O. */

import { invariant } from '../base/invariant.js';
import { asTerm } from '../raft/types.js';
import type { ByteCursor } from '../records/byte-cursor.js';
import { asOffset } from '../records/offset.js';
import {
  readVarint,
  readVarlong,
  varintSize,
  varlongSize,
  writeVarint,
  writeVarlong,
} from '../records/varint.js';
import { PRODUCER_WINDOW_BATCHES, type ProducerBatch, type ProducerWindow } from './producer-state.js';

/**
 * Producer state by producer ID, ordered by last append. The order is part of the state, because the least recently
 * active producer is evicted first.
 */
export type Producers = ReadonlyMap<number, ProducerWindow>;

/** Returns the number of bytes that `writeProducers` will write. */
export function producersSize(producers: Producers): number {
  let size = varintSize(producers.size);
  for (const [id, { epoch, batches }] of producers) {
    size += varlongSize(id) + varintSize(epoch) + varintSize(batches.length);
    for (const { firstSequence, lastSequence, baseOffset, term } of batches) {
      size +=
        varintSize(firstSequence) + varintSize(lastSequence) + varlongSize(baseOffset) + varlongSize(term);
    }
  }
  return size;
}

/**
 * Serializes the producer state. Layout (see varint.ts for the encodings):
 *
 * - producer count (varint)
 * - for each producer: ID (varlong), epoch (varint), batch count (varint)
 * - for each of its batches, oldest first: first and last sequence (varint), base offset and term (varlong)
 *
 * @returns The position after the last byte written.
 */
export function writeProducers(bytes: Uint8Array, position: number, producers: Producers): number {
  let next = writeVarint(bytes, position, producers.size);
  for (const [id, { epoch, batches }] of producers) {
    next = writeVarlong(bytes, next, id);
    next = writeVarint(bytes, next, epoch);
    next = writeVarint(bytes, next, batches.length);
    for (const { firstSequence, lastSequence, baseOffset, term } of batches) {
      next = writeVarint(bytes, next, firstSequence);
      next = writeVarint(bytes, next, lastSequence);
      next = writeVarlong(bytes, next, baseOffset);
      next = writeVarlong(bytes, next, term);
    }
  }
  return next;
}

/**
 * Deserializes producer state written by `writeProducers`.
 *
 * @throws MalformedBytesError or InvariantError if the data is invalid.
 */
export function readProducers(cursor: ByteCursor): Producers {
  const producers = new Map<number, ProducerWindow>();
  for (let left = readVarint(cursor); left > 0; left--) {
    const id = readVarlong(cursor);
    const epoch = readVarint(cursor);
    const count = readVarint(cursor);
    invariant(
      count >= 1 && count <= PRODUCER_WINDOW_BATCHES,
      'the number of batches for a producer in the snapshot is out of range',
      {
        id,
        count,
      },
    );
    const batches: ProducerBatch[] = [];
    while (batches.length < count) {
      const firstSequence = readVarint(cursor);
      const lastSequence = readVarint(cursor);
      const baseOffset = asOffset(readVarlong(cursor));
      batches.push({ firstSequence, lastSequence, baseOffset, term: asTerm(readVarlong(cursor)) });
    }
    producers.set(id, { epoch, batches });
  }
  return producers;
}
