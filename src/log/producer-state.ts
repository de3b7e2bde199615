/**
 * Tracks a partition's idempotent producers so that a retried batch is appended only once. The rules follow Kafka's
 * ProducerStateManager, ProducerAppendInfo and ProducerStateEntry. Performs no I/O.
 *
 * The state is derived from the committed batches in log order, so it is identical on every replica. Uncommitted
 * batches are tracked separately, so log truncation does not have to roll back the committed state. The leader
 * validates a new batch against both committed and uncommitted batches.
 */

import { invariant } from '../base/invariant.js';
import type { LogIndex, Term } from '../raft/types.js';
import type { BatchHeader } from '../records/batch-header.js';
import type { Offset } from '../records/offset.js';

/**
 * Number of recent batches retained per producer for duplicate detection. Matches Kafka's limit on in-flight
 * requests.
 */
export const PRODUCER_WINDOW_BATCHES = 5;

/**
 * Maximum number of producers tracked per partition. Beyond this limit, the least recently active producer is
 * evicted. Eviction follows log order instead of a clock, so all replicas evict the same producer.
 */
const PRODUCERS_MAX = 4_096;

/** Size of the sequence number space. Sequence numbers count records from 0 and wrap around to 0. */
const SEQUENCES = 2 ** 31;

/** Sequence numbers wrap around. Sequence B counts as later than sequence A if B is at most this far ahead of A. */
const LATER_SEQUENCES_MAX = SEQUENCES / 2;

/** The sequence range and log position of a batch from an idempotent producer. */
export interface ProducerBatch {
  readonly firstSequence: number;
  /** Sequence number of the batch's last record. */
  readonly lastSequence: number;
  readonly baseOffset: Offset;
  /** Term of the leader that appended the batch. */
  readonly term: Term;
}

/**
 * A producer's current epoch and its most recent batches in that epoch. The batch list is ordered oldest first and
 * is never empty.
 */
export interface ProducerWindow {
  readonly epoch: number;
  readonly batches: readonly ProducerBatch[];
}

/** A batch that is in the log but not yet committed on this replica. */
interface PendingBatch {
  readonly producerId: number;
  readonly index: LogIndex;
  readonly window: ProducerWindow;
}

/** The result of validating a batch's producer epoch and sequence number. */
export type SequenceCheckResult =
  | { readonly kind: 'next' }
  /**
   * The batch is a duplicate of a batch in the log. If the original batch is still uncommitted, `index` is the
   * original's log index.
   */
  | { readonly kind: 'duplicate'; readonly batch: ProducerBatch; readonly index: LogIndex | undefined }
  | { readonly kind: 'outOfOrder'; readonly expected: number }
  | { readonly kind: 'fenced'; readonly epoch: number };

/** The batch header fields used for idempotence. The producer ID, epoch and base sequence are non-negative. */
export type ProducerHeader = Pick<
  BatchHeader,
  'producerId' | 'producerEpoch' | 'baseSequence' | 'recordCount'
>;

/**
 * The sequence number required for the first batch of an unknown producer. Accepting a higher sequence number first
 * would leave a gap.
 */
interface ExpectedStart {
  readonly epoch: number;
  readonly sequence: number;
}

const NEXT: SequenceCheckResult = { kind: 'next' };

export class ProducerState {
  readonly #max: number;
  /** Committed state by producer ID, least recently active producer first. */
  #producers = new Map<number, ProducerWindow>();
  /** Uncommitted batches in log order. */
  #pending: PendingBatch[] = [];
  /** Uncommitted batches by producer ID, each list in log order. */
  readonly #pendingOf = new Map<number, PendingBatch[]>();
  /**
   * The first rejected batch of each unknown producer, oldest first. Only the leader uses this map, and the map is
   * not replicated. Holds at most `PRODUCERS_MAX` entries.
   */
  readonly #expectedStarts = new Map<number, ExpectedStart>();

  constructor(max = PRODUCERS_MAX) {
    this.#max = max;
  }

  /** Committed producer state in order of last append, for use in a snapshot. */
  get committed(): ReadonlyMap<number, ProducerWindow> {
    return this.#producers;
  }

  /**
   * Validates the epoch and sequence number of a new batch against all batches in the log, including uncommitted
   * ones.
   */
  check({ producerId, producerEpoch, baseSequence, recordCount }: ProducerHeader): SequenceCheckResult {
    const pending = this.#pendingOf.get(producerId) ?? [];
    const known = this.#windowOf(producerId, pending);
    if (known === undefined) return this.#checkFirstBatch(producerId, producerEpoch, baseSequence);
    if (producerEpoch < known.epoch) return { kind: 'fenced', epoch: known.epoch };
    if (producerEpoch > known.epoch) return baseSequence === 0 ? NEXT : { kind: 'outOfOrder', expected: 0 };
    const lastSequence = sequenceAfter(baseSequence, recordCount - 1);
    const isSame = (batch: ProducerBatch): boolean =>
      batch.firstSequence === baseSequence && batch.lastSequence === lastSequence;
    const batch = known.batches.find(isSame);
    if (batch !== undefined) {
      const index = pending.find(({ window }) => window.batches[0] === batch)?.index;
      return { kind: 'duplicate', batch, index };
    }
    const expected = sequenceAfter(known.batches.at(-1)?.lastSequence ?? -1, 1);
    return baseSequence === expected ? NEXT : { kind: 'outOfOrder', expected };
  }

  /**
   * Records that a batch was rejected for any reason. An unknown producer may already have later batches in flight.
   * Those batches must not be accepted until the rejected batch is retried.
   */
  rejected({ producerId, producerEpoch: epoch, baseSequence: sequence }: ProducerHeader): void {
    if (this.#producers.has(producerId) || this.#pendingOf.has(producerId)) return;
    const isOfOldEpoch = epoch < (this.#expectedStarts.get(producerId)?.epoch ?? 0);
    if (isOfOldEpoch || this.#checkFirstBatch(producerId, epoch, sequence) !== NEXT) return;
    this.#expectedStarts.delete(producerId);
    this.#expectedStarts.set(producerId, { epoch, sequence });
    if (this.#expectedStarts.size > this.#max) deleteOldest(this.#expectedStarts);
  }

  /**
   * Validates the first batch of an unknown or evicted producer. The batch can have any sequence number up to the
   * lowest sequence number that the producer has already attempted. Kafka's VerificationStateEntry uses the same
   * rule.
   */
  #checkFirstBatch(producerId: number, epoch: number, sequence: number): SequenceCheckResult {
    const expectedStart = this.#expectedStarts.get(producerId);
    if (expectedStart?.epoch !== epoch) return NEXT;
    const distance = (sequence - expectedStart.sequence + SEQUENCES) % SEQUENCES;
    const isLater = distance > 0 && distance <= LATER_SEQUENCES_MAX;
    return isLater ? { kind: 'outOfOrder', expected: expectedStart.sequence } : NEXT;
  }

  /**
   * Tracks a batch that was appended to the log. Skips validation, because the leader has already validated the
   * batch.
   */
  appended(index: LogIndex, term: Term, baseOffset: Offset, header: ProducerHeader): void {
    const { producerId, producerEpoch, baseSequence, recordCount } = header;
    if (this.#expectedStarts.size > 0) this.#expectedStarts.delete(producerId);
    const lastSequence = sequenceAfter(baseSequence, recordCount - 1);
    const batch = { firstSequence: baseSequence, lastSequence, baseOffset, term };
    const pending = { producerId, index, window: { epoch: producerEpoch, batches: [batch] } };
    this.#pending.push(pending);
    const own = this.#pendingOf.get(producerId);
    if (own === undefined) this.#pendingOf.set(producerId, [pending]);
    else own.push(pending);
  }

  truncatedFrom(index: LogIndex): void {
    while ((this.#pending.at(-1)?.index ?? -1) >= index) {
      const pending = this.#pending.pop();
      if (pending !== undefined) this.#removePending(pending, -1);
    }
  }

  /** Moves all pending batches up to the commit index `index` into the committed state. */
  committedTo(index: LogIndex): void {
    let count = 0;
    for (const pending of this.#pending) {
      if (pending.index > index) break;
      this.#removePending(pending, 0);
      this.#apply(pending);
      count += 1;
    }
    if (count > 0) this.#pending = this.#pending.slice(count);
  }

  /**
   * Discards all pending batches and restores the committed state from a snapshot. If `producers` is undefined, the
   * committed state is unchanged.
   */
  restored(producers: ReadonlyMap<number, ProducerWindow> | undefined): void {
    if (producers !== undefined) this.#producers = new Map(producers);
    this.#pending = [];
    this.#pendingOf.clear();
    this.#expectedStarts.clear();
  }

  #apply({ producerId, window }: PendingBatch): void {
    const known = this.#producers.get(producerId);
    this.#producers.delete(producerId);
    this.#producers.set(producerId, extendWindow(known, window));
    if (this.#producers.size > this.#max) deleteOldest(this.#producers);
  }

  /**
   * Removes `pending` from its producer's list of uncommitted batches. `pending` must be the first batch (`at` is
   * 0) or the last batch (`at` is -1).
   */
  #removePending(pending: PendingBatch, at: 0 | -1): void {
    const own = this.#pendingOf.get(pending.producerId) ?? [];
    invariant(own.at(at) === pending, 'the pending batches of a producer must be in log order', {
      producerId: pending.producerId,
      index: pending.index,
    });
    if (at === 0) own.shift();
    else own.pop();
    if (own.length === 0) this.#pendingOf.delete(pending.producerId);
  }

  /** Returns a producer's most recent batches, including uncommitted ones. */
  #windowOf(producerId: number, pending: readonly PendingBatch[]): ProducerWindow | undefined {
    let known = this.#producers.get(producerId);
    for (const { window } of pending.slice(-PRODUCER_WINDOW_BATCHES)) known = extendWindow(known, window);
    return known;
  }
}

function deleteOldest(entries: Map<number, unknown>): void {
  for (const first of entries.keys()) {
    entries.delete(first);
    return;
  }
}

/**
 * Returns a producer's recent batches with `next` added. If `next` has a different epoch, the earlier batches are
 * dropped.
 */
function extendWindow(known: ProducerWindow | undefined, next: ProducerWindow): ProducerWindow {
  if (known?.epoch !== next.epoch) return next;
  return { epoch: known.epoch, batches: [...known.batches, ...next.batches].slice(-PRODUCER_WINDOW_BATCHES) };
}

/** Adds `records` to a sequence number, with wraparound. `sequence` may be -1. */
function sequenceAfter(sequence: number, records: number): number {
  return (sequence + records) % SEQUENCES;
}
