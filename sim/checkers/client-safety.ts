/**
 * Checks the responses that clients receive. An acknowledged record must stay at its offset (I1). A fetch must
 * return only committed records below the high watermark, without gaps (I18).
 */

import { WALL_EPOCH_MS } from '../process.js';
import type { Committed } from './committed.js';
import { holds } from './violation.js';

/** Highest end offset and leader term that any client has observed for a partition. */
interface KnownEnd {
  readonly end: number;
  readonly term: number;
}

interface CommittedOffset {
  readonly acknowledged: number | undefined;
  readonly tried: number;
  /** Whether a commit had an unknown outcome. Such a commit may be applied late and overwrite a newer offset. */
  readonly isUnsure: boolean;
}

export class ClientSafety {
  readonly #committed: Committed;
  readonly #groupOf: (partition: number) => number;
  readonly #nowMs: () => number;
  readonly #acknowledged = new Map<number, Map<number, number>>();
  readonly #ends = new Map<number, KnownEnd>();
  /**
   * Highest offsets below which record deletion was requested (`tried`) and acknowledged (`done`), by partition.
   */
  readonly #deletions = new Map<number, { readonly tried: number; readonly done: number }>();
  /** Lowest `retention_bytes` value that any client has requested. */
  #keptBytes = Infinity;
  /** Lowest `retention_ms` value that any client has requested. */
  #keptMs = Infinity;
  /** Largest amount by which any broker's wall clock has been ahead of the true time. */
  #wallAheadMs = 0;
  readonly #offsets = new Map<number, CommittedOffset>();

  /** @param nowMs Returns the simulated time. */
  constructor(committed: Committed, groupOf: (partition: number) => number, nowMs: () => number) {
    this.#committed = committed;
    this.#groupOf = groupOf;
    this.#nowMs = nowMs;
  }

  /** Number of records that were acknowledged to a client. */
  get acknowledgedRecords(): number {
    let count = 0;
    for (const values of this.#acknowledged.values()) count += values.size;
    return count;
  }

  /** Checks and records the first acknowledgement of a value. */
  acknowledged(partition: number, offset: number, value: number, term: number): void {
    this.told(partition, offset, value, term);
    const facts = { partition, offset, value };
    const values = this.#acknowledged.get(partition) ?? new Map<number, number>();
    this.#acknowledged.set(partition, values);
    holds(!values.has(offset), 'I1', 'an offset must be acknowledged for only one record', facts);
    values.set(offset, value);
  }

  /** Checks an acknowledgement against the committed log. A retried batch may be acknowledged more than once. */
  told(partition: number, offset: number, value: number, term: number): void {
    this.#seen(partition, offset + 1, term);
    const committed = this.#committed.chain(this.#groupOf(partition)).values[offset];
    const facts = { partition, offset, value, committed };
    holds(committed === value, 'I1', 'an acknowledged record must be committed at its offset', facts);
  }

  /**
   * Returns the highest end offset and term observed so far. A read that starts now must not return lower values.
   */
  knownEnd(partition: number): KnownEnd {
    return this.#ends.get(partition) ?? { end: 0, term: 0 };
  }

  /**
   * Checks the result of a linearizable end offset read. `before` is the value of `knownEnd` when the read started.
   */
  listed(partition: number, before: KnownEnd, end: number, term: number): void {
    const committed = this.#committed.chain(this.#groupOf(partition)).values.length;
    const facts = { partition, before, end, term, committed };
    holds(end >= before.end, 'I18', 'a linearizable read must include all acknowledged records', facts);
    holds(term >= before.term, 'I18', 'a linearizable read must not come from a stale leader', facts);
    holds(end <= committed, 'I18', 'a read must not return an uncommitted end offset', facts);
    this.#seen(partition, end, term);
  }

  /** Records a request to delete the records below an offset, or its acknowledgement if `isDone` is true. */
  deletion(partition: number, before: number, isDone: boolean): void {
    const { tried, done } = this.deletions(partition);
    this.#deletions.set(partition, {
      tried: Math.max(tried, before),
      done: isDone ? Math.max(done, before) : done,
    });
  }

  /** Records a request to set the topic's `retention_bytes`. */
  keepsOnly(bytes: number): void {
    this.#keptBytes = Math.min(this.#keptBytes, bytes);
  }

  /** Records a request to set the topic's `retention_ms`. */
  keepsNoOlder(ms: number): void {
    this.#keptMs = Math.min(this.#keptMs, ms);
  }

  /** Records a jump of a broker's wall clock, which can make the broker expire records early. */
  clockIsAhead(ms: number): void {
    this.#wallAheadMs = Math.max(this.#wallAheadMs, ms);
  }

  deletions(partition: number): { readonly tried: number; readonly done: number } {
    return this.#deletions.get(partition) ?? { tried: 0, done: 0 };
  }

  /** Returns the highest log start offset that the requested deletions and retention limits can justify. */
  mayBeginAt(partition: number): number {
    const { tried } = this.deletions(partition);
    const sinceMs = WALL_EPOCH_MS + this.#nowMs() + this.#wallAheadMs - this.#keptMs;
    return this.#committed.expendable(this.#groupOf(partition), tried, this.#keptBytes, sinceMs);
  }

  /** Checks a log start offset that a broker reported. */
  beginsAt(partition: number, start: number): void {
    const latest = this.mayBeginAt(partition);
    const facts = { partition, start, latest, keptBytes: this.#keptBytes, keptMs: this.#keptMs };
    holds(start <= latest, 'I1', 'records must be removed only by a delete request or by retention', facts);
  }

  #seen(partition: number, end: number, term: number): void {
    const known = this.knownEnd(partition);
    this.#ends.set(partition, { end: Math.max(end, known.end), term: Math.max(term, known.term) });
  }

  committedOffset(partition: number): CommittedOffset {
    return this.#offsets.get(partition) ?? { acknowledged: undefined, tried: 0, isUnsure: false };
  }

  /** Records an offset commit request. Each partition has one consumer, so its offsets only increase. */
  offsetTried(partition: number, offset: number): void {
    this.#offsets.set(partition, { ...this.committedOffset(partition), tried: offset });
  }

  offsetAcknowledged(partition: number, offset: number): void {
    this.#offsets.set(partition, { ...this.committedOffset(partition), acknowledged: offset });
  }

  offsetUnsure(partition: number): void {
    this.#offsets.set(partition, { ...this.committedOffset(partition), isUnsure: true });
  }

  /** Checks that a fetched offset is at least the offset that was acknowledged before the fetch started. */
  offsetFetched(
    partition: number,
    { acknowledged, isUnsure }: CommittedOffset,
    offset: number | undefined,
  ): void {
    const { tried } = this.committedOffset(partition);
    const facts = { partition, acknowledged, tried, offset };
    holds(
      (offset ?? 0) <= tried,
      'I18',
      'a fetched offset must not exceed the highest offset sent in a commit',
      facts,
    );
    const isFresh = isUnsure || (offset ?? -1) >= (acknowledged ?? -1);
    holds(isFresh, 'I18', 'a fetched offset must not be older than an acknowledged commit', facts);
  }

  /** Checks at the end of a run that a broker returns the last acknowledged committed offset or a later one. */
  checkFinalOffset(partition: number, broker: string, offset: number | undefined): void {
    const { acknowledged, isUnsure } = this.committedOffset(partition);
    const facts = { partition, broker, acknowledged, offset };
    holds(
      isUnsure || (offset ?? -1) >= (acknowledged ?? -1),
      'I1',
      'a committed offset must not be lost',
      facts,
    );
  }

  fetched(
    partition: number,
    from: number,
    records: readonly (readonly [offset: number, value: number])[],
    highWatermark: number,
  ): void {
    const { values } = this.#committed.chain(this.#groupOf(partition));
    records.forEach(([offset, value], i) => {
      const facts = { partition, from, offset, value, committed: values[offset], highWatermark };
      holds(offset === from + i, 'I18', 'a fetch must not skip offsets', facts);
      holds(
        offset < highWatermark,
        'I18',
        'a fetch must return only records below the high watermark',
        facts,
      );
      holds(values[offset] === value, 'I18', 'a fetch must return only committed records', facts);
    });
  }

  /** Checks at the end of a run that a replica has every acknowledged record that was not deleted. */
  checkFinal(partition: number, broker: string, start: number, records: ReadonlyMap<number, number>): void {
    const { done } = this.deletions(partition);
    this.beginsAt(partition, start);
    holds(start >= done, 'I1', 'deleted records must not reappear', { partition, broker, start, done });
    for (const [offset, value] of this.#acknowledged.get(partition) ?? []) {
      if (offset < start) continue;
      const found = records.get(offset);
      holds(found === value, 'I1', 'an acknowledged record must not be lost', {
        partition,
        broker,
        offset,
        value,
        found,
      });
    }
  }
}
