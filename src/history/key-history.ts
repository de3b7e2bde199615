/** Indexes the history of one key by value and by offset. */
import { invariant } from '../base/invariant.js';
import { WITNESSES_MAX } from './anomaly.js';
import type { Assign, Operation, Poll, Send } from './types.js';

/** A value, its offset, and the first operation that observed the value at that offset. */
export interface Observation {
  readonly offset: number;
  readonly value: number;
  readonly operation: Send | Poll;
}

/** All operations on one key. */
export class KeyHistory {
  readonly key: string;
  /** All sends, in history order. */
  readonly sends: Send[] = [];
  /** Successful polls and assign operations, in history order. */
  readonly reads: (Poll | Assign)[] = [];
  readonly sendOf = new Map<number, Send>();
  /** The first observation of each value by a poll. */
  readonly readOf = new Map<number, Observation>();
  /** The first observation of each offset, by a poll or an acknowledged send. */
  readonly observationAt = new Map<number, Observation>();
  /**
   * Values that were read at more than one offset. Stores one observation per offset, and at most `WITNESSES_MAX`
   * per value.
   */
  readonly duplicateValues = new Map<number, Observation[]>();
  /**
   * Offsets that were observed with more than one value. Stores one observation per value, and at most
   * `WITNESSES_MAX` per offset.
   */
  readonly conflictingOffsets = new Map<number, Observation[]>();
  readonly known = new KnownOffsets(() => this.observationAt.keys());
  /** Highest offset read, or -1 if nothing was read. */
  highestRead = -1;

  constructor(key: string) {
    this.key = key;
  }

  add(operation: Operation): void {
    if (operation.kind === 'send') this.#addSend(operation);
    else if (operation.kind === 'assign') this.reads.push(operation);
    else if (operation.outcome === 'ok') this.#addPoll(operation);
  }

  #addSend(send: Send): void {
    const { key, value, offset } = send;
    invariant(!this.sendOf.has(value), 'the same value must not be sent to the same key twice', {
      key,
      value,
    });
    this.sendOf.set(value, send);
    this.sends.push(send);
    if (send.outcome === 'ok' && offset !== undefined)
      this.#observeOffset({ offset, value, operation: send });
  }

  #addPoll(poll: Poll): void {
    this.reads.push(poll);
    for (const [offset, value] of poll.records) {
      if (offset > this.highestRead) this.highestRead = offset;
      const first = this.readOf.get(value);
      // Skip a repeated read of the same value at the same offset.
      if (first?.offset === offset && this.observationAt.get(offset)?.value === value) continue;
      const observation = { offset, value, operation: poll };
      if (first === undefined) this.readOf.set(value, observation);
      else
        recordConflict(this.duplicateValues, value, first, observation, (other) => other.offset === offset);
      this.#observeOffset(observation);
    }
  }

  #observeOffset(observation: Observation): void {
    const { offset, value } = observation;
    const first = this.observationAt.get(offset);
    if (first === undefined) this.observationAt.set(offset, observation);
    else
      recordConflict(this.conflictingOffsets, offset, first, observation, (other) => other.value === value);
  }
}

/** Records `next` as conflicting with `first`, unless an equivalent observation is already recorded. */
function recordConflict(
  conflicts: Map<number, Observation[]>,
  id: number,
  first: Observation,
  next: Observation,
  isSame: (other: Observation) => boolean,
): void {
  if (isSame(first)) return;
  const observations = conflicts.get(id);
  if (observations === undefined) conflicts.set(id, [first, next]);
  else if (observations.length < WITNESSES_MAX && !observations.some(isSame)) observations.push(next);
}

/** Groups operations by key. Keys are ordered by first occurrence. */
export function historiesByKey(operations: Iterable<Operation>): KeyHistory[] {
  const byKey = new Map<string, KeyHistory>();
  for (const operation of operations) {
    let history = byKey.get(operation.key);
    if (history === undefined) byKey.set(operation.key, (history = new KeyHistory(operation.key)));
    history.add(operation);
  }
  return [...byKey.values()];
}

/** The offsets of a log that are known to contain a record. */
class KnownOffsets {
  readonly #offsets: () => Iterable<number>;
  /**
   * Distinct offsets in ascending order. Computed lazily, because the sorted offsets are needed only if a poll has
   * a gap.
   */
  #sorted: Float64Array | undefined;

  /** `offsets` is called once, on first use. */
  constructor(offsets: () => Iterable<number>) {
    this.#offsets = offsets;
  }

  /**
   * Finds the known offsets strictly between `after` and `before`. Returns their count and the first `firstMax`
   * offsets.
   */
  between(after: number, before: number, firstMax: number): { count: number; first: number[] } {
    // Fast path: adjacent offsets are the common case and need no sorting.
    if (before - after <= 1) return { count: 0, first: [] };
    this.#sorted ??= Float64Array.from(this.#offsets()).sort();
    const start = lowerBound(this.#sorted, after + 1);
    const end = lowerBound(this.#sorted, before);
    return {
      count: end - start,
      first: [...this.#sorted.subarray(start, Math.min(end, start + firstMax))],
    };
  }
}

/** Returns the index of the first element that is at least `bound`. */
function lowerBound(sorted: Float64Array, bound: number): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? Infinity) < bound) low = middle + 1;
    else high = middle;
  }
  return low;
}
