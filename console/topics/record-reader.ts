/**
 * Reads a topic in windows of offsets, forwards or backwards from the end, until enough matching records are found.
 *
 * A search may need to scan many records. It pauses after `SCAN_RECORDS_MAX` records, reports its progress and
 * resumes on request.
 */
import type { PartitionRef } from '../../src/client/types/base.js';
import { mapInBatches } from '../../src/base/map-in-batches.js';
import { call, fetchRecords, offsetAt } from '../api/call.js';
import {
  byTime,
  type StartPosition,
  matchesFilter,
  type PartitionRecord,
  type RecordFilter,
} from './record-text.js';

/** Maximum number of records fetched from one partition in one request. */
const WINDOW_MAX = 500;

/** Maximum number of partitions fetched concurrently. */
const CONCURRENCY = 8;

/** Number of matching records after which a read stops until the user loads more. */
const RECORDS_PER_PAGE = 50;

/** Number of scanned records after which a search pauses until the user resumes it. */
const SCAN_RECORDS_MAX = 20_000;

/** Long-poll timeout for fetching new records when tailing a single partition. */
const FOLLOW_WAIT_MS = 1_000;

export interface Query extends RecordFilter {
  readonly topic: string;
  readonly partitions: readonly number[];
  readonly from: StartPosition;
  /** Start position: an offset, or a timestamp in milliseconds since the Unix epoch, depending on `from`. */
  readonly at: number;
}

export interface ReadResult {
  readonly records: readonly PartitionRecord[];
  /** Total number of records scanned so far. */
  readonly seen: number;
  /** Whether all requested partitions have been read completely. */
  readonly isDone: boolean;
}

/** The unread offset range of a partition, from `next` (inclusive) to `end` (exclusive). */
interface OffsetRange extends PartitionRef {
  next: number;
  end: number;
}

export class RecordReader {
  readonly #query: Query;
  readonly #signal: AbortSignal;
  #ranges: OffsetRange[] | undefined;
  #scanned = 0;

  constructor(query: Query, signal: AbortSignal) {
    this.#query = query;
    this.#signal = signal;
  }

  /**
   * Returns the next page of matching records. `onProgress` receives the number of records scanned so far.
   * @throws ApiError
   */
  async read(onProgress: (seen: number) => void): Promise<ReadResult> {
    this.#ranges ??= await this.#resolveRanges();
    const records: PartitionRecord[] = [];
    const scannedBefore = this.#scanned;
    const windowMax = this.#hasFilter() ? WINDOW_MAX : Math.ceil(RECORDS_PER_PAGE / this.#ranges.length);
    while (
      records.length < RECORDS_PER_PAGE &&
      this.#scanned - scannedBefore < SCAN_RECORDS_MAX &&
      !this.#isDone()
    ) {
      const open = this.#ranges.filter(({ next, end }) => next < end);
      const windows = await mapInBatches(open, CONCURRENCY, (range) => this.#readWindow(range, windowMax));
      this.#signal.throwIfAborted();
      records.push(...windows.flat());
      onProgress(this.#scanned);
    }
    return { records: this.#inOrder(records), seen: this.#scanned, isDone: this.#isDone() };
  }

  /**
   * Returns the matching records appended since the last call. It long-polls if the query covers a single
   * partition.
   * @throws ApiError
   */
  async follow(): Promise<PartitionRecord[]> {
    this.#ranges ??= await this.#resolveRanges();
    const maxWaitMs = this.#ranges.length === 1 ? FOLLOW_WAIT_MS : 0;
    const found = await mapInBatches(this.#ranges, CONCURRENCY, async (range) => {
      const { records, nextOffset } = await this.#fetch(range, range.next, WINDOW_MAX, maxWaitMs);
      range.next = nextOffset;
      return records;
    });
    return this.#inOrder(found.flat());
  }

  /**
   * Resolves the offset range of each partition, using one `describeLogs` request. A partition that is missing from
   * the response has no leader; it is queried individually so that its error is reported.
   */
  async #resolveRanges(): Promise<OffsetRange[]> {
    const { topic, partitions } = this.#query;
    const logs = new Map((await call('describeLogs', topic)).map((log) => [log.partition, log]));
    return mapInBatches(partitions, CONCURRENCY, async (partition) => {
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

  /**
   * Reads the next window of an offset range. The window is taken from the end of the range if the query reads the
   * newest records first.
   */
  async #readWindow(range: OffsetRange, countMax: number): Promise<PartitionRecord[]> {
    if (this.#query.from !== 'newest') {
      const { records, nextOffset } = await this.#fetch(range, range.next, countMax);
      range.next = Math.max(nextOffset, range.next + 1);
      return records;
    }
    const { end } = range;
    const start = Math.max(range.next, end - countMax);
    const found: PartitionRecord[] = [];
    // A window of large records may take several fetch requests.
    for (let offset = start; offset < end;) {
      const { records, nextOffset } = await this.#fetch(range, offset, end - offset);
      found.push(...records.filter(({ record }) => record.offset < end));
      offset = Math.max(nextOffset, offset + 1);
    }
    range.end = start;
    return found;
  }

  async #fetch({ topic, partition }: PartitionRef, offset: number, maxRecords: number, maxWaitMs = 0) {
    const fetched = await fetchRecords({ topic, partition }, offset, { maxRecords, maxWaitMs }, this.#signal);
    this.#scanned += fetched.records.length;
    const matching = fetched.records.filter((record) => matchesFilter(record, this.#query));
    const records = matching.map((record) => ({ topic, partition, record }));
    return { records, nextOffset: fetched.nextOffset };
  }

  #hasFilter(): boolean {
    return this.#query.key !== '' || this.#query.text !== '';
  }

  #isDone(): boolean {
    return this.#ranges?.every(({ next, end }) => next >= end) ?? false;
  }

  #inOrder(records: readonly PartitionRecord[]): PartitionRecord[] {
    const ascending = byTime(records);
    const { from } = this.#query;
    return from === 'newest' || from === 'new' ? ascending.reverse() : ascending;
  }
}
