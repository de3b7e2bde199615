/**
 * Reads records of a topic in windows, forwards or from the end backwards, until enough are found.
 *
 * A search may have to look at many records: it stops after `SEEN_MAX`, says how far it came, and goes on when asked.
 */
import type { PartitionRef } from '../../src/client/types/types-base.js';
import { inTurns } from '../../src/base/in-turns.js';
import { call, fetchRecords, offsetAt } from '../api/call.js';
import { byTime, type From, isWanted, type Located, type Wanted } from './record-text.js';

/** Records of one partition that are asked for at once. */
const WINDOW_MAX = 500;

/** Partitions that are asked at the same time. */
const ASKED_AT_ONCE = 8;

/** Records that are found before somebody asks for more. */
const FOUND_AT_ONCE = 50;

/** Records that a search looks at before somebody asks it to go on. */
const SEEN_MAX = 20_000;

/** How long a partition is asked to wait for a new record. */
const FOLLOW_WAIT_MS = 1_000;

export interface Query extends Wanted {
  readonly topic: string;
  readonly partitions: readonly number[];
  readonly from: From;
  /** An offset, or a time in milliseconds since the Unix epoch. */
  readonly at: number;
}

export interface Found {
  readonly records: readonly Located[];
  /** Records looked at, in all. */
  readonly seen: number;
  /** Nothing is left. */
  readonly isDone: boolean;
}

/** What is left to read of a partition: from `next` up to `end`, exclusive. */
interface Stretch extends PartitionRef {
  next: number;
  end: number;
}

export class RecordReader {
  readonly #query: Query;
  readonly #signal: AbortSignal;
  #stretches: Stretch[] | undefined;
  #seen = 0;

  constructor(query: Query, signal: AbortSignal) {
    this.#query = query;
    this.#signal = signal;
  }

  /** The next records that are wanted. `onProgress` is told how many were looked at. @throws ApiError */
  async read(onProgress: (seen: number) => void): Promise<Found> {
    this.#stretches ??= await this.#begin();
    const records: Located[] = [];
    const seenBefore = this.#seen;
    const windowMax = this.#hasFilter() ? WINDOW_MAX : Math.ceil(FOUND_AT_ONCE / this.#stretches.length);
    while (records.length < FOUND_AT_ONCE && this.#seen - seenBefore < SEEN_MAX && !this.#isDone()) {
      const open = this.#stretches.filter(({ next, end }) => next < end);
      const windows = await inTurns(open, ASKED_AT_ONCE, (stretch) => this.#window(stretch, windowMax));
      this.#signal.throwIfAborted();
      records.push(...windows.flat());
      onProgress(this.#seen);
    }
    return { records: this.#inOrder(records), seen: this.#seen, isDone: this.#isDone() };
  }

  /** What has come since the last call; waits for a moment where one partition is read. @throws ApiError */
  async follow(): Promise<Located[]> {
    this.#stretches ??= await this.#begin();
    const maxWaitMs = this.#stretches.length === 1 ? FOLLOW_WAIT_MS : 0;
    const found = await inTurns(this.#stretches, ASKED_AT_ONCE, async (stretch) => {
      const { records, nextOffset } = await this.#fetch(stretch, stretch.next, WINDOW_MAX, maxWaitMs);
      stretch.next = nextOffset;
      return records;
    });
    return this.#inOrder(found.flat());
  }

  /** All partitions tell their ends in one answer; one without a leader is asked, and says why it does not. */
  async #begin(): Promise<Stretch[]> {
    const { topic, partitions } = this.#query;
    const logs = new Map((await call('describeLogs', topic)).map((log) => [log.partition, log]));
    return inTurns(partitions, ASKED_AT_ONCE, async (partition) => {
      const ref = { topic, partition };
      const end = logs.get(partition)?.highWatermark ?? (await offsetAt(ref, 'latest'));
      return { ...ref, next: await this.#startOf(ref, logs.get(partition)?.logStartOffset, end), end };
    });
  }

  async #startOf(ref: PartitionRef, logStart: number | undefined, end: number): Promise<number> {
    const { from, at } = this.#query;
    if (from === 'new') return end;
    if (from === 'time') return offsetAt(ref, { timestampMs: at });
    const start = logStart ?? (await offsetAt(ref, 'earliest'));
    return from === 'offset' ? Math.min(end, Math.max(start, at)) : start;
  }

  /** Reads a part of a stretch, at its end where the newest come first. */
  async #window(stretch: Stretch, countMax: number): Promise<Located[]> {
    if (this.#query.from !== 'newest') {
      const { records, nextOffset } = await this.#fetch(stretch, stretch.next, countMax);
      stretch.next = Math.max(nextOffset, stretch.next + 1);
      return records;
    }
    const { end } = stretch;
    const start = Math.max(stretch.next, end - countMax);
    const found: Located[] = [];
    // Large records come in several answers.
    for (let offset = start; offset < end;) {
      const { records, nextOffset } = await this.#fetch(stretch, offset, end - offset);
      found.push(...records.filter(({ record }) => record.offset < end));
      offset = Math.max(nextOffset, offset + 1);
    }
    stretch.end = start;
    return found;
  }

  async #fetch({ topic, partition }: PartitionRef, offset: number, maxRecords: number, maxWaitMs = 0) {
    const fetched = await fetchRecords({ topic, partition }, offset, { maxRecords, maxWaitMs }, this.#signal);
    this.#seen += fetched.records.length;
    const wanted = fetched.records.filter((record) => isWanted(record, this.#query));
    const records = wanted.map((record) => ({ topic, partition, record }));
    return { records, nextOffset: fetched.nextOffset };
  }

  #hasFilter(): boolean {
    return this.#query.key !== '' || this.#query.text !== '';
  }

  #isDone(): boolean {
    return this.#stretches?.every(({ next, end }) => next >= end) ?? false;
  }

  #inOrder(records: readonly Located[]): Located[] {
    const ascending = byTime(records);
    const { from } = this.#query;
    return from === 'newest' || from === 'new' ? ascending.reverse() : ascending;
  }
}
