/** The branded `Offset` type. */

import { invariant } from '../base/invariant.js';

declare const brand: unique symbol;

/** Position of a record in its partition, starting at 0. Distinct from `LogIndex`, which numbers Raft entries. */
export type Offset = number & { readonly [brand]: 'Offset' };

/** Converts a non-negative safe integer to an `Offset`. */
export function asOffset(value: number): Offset {
  invariant(Number.isSafeInteger(value) && value >= 0, 'offset out of range', { value });
  return value as Offset;
}
