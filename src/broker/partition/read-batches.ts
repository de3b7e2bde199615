/** Reads a partition's committed record batches by offset or by timestamp. */
import type { PartitionLog } from '../../log/partition-log.js';
import { asLogIndex, ENTRY_KIND, type LogIndex } from '../../raft/types.js';
import { BATCH_HEADER_BYTES, endOffsetOf, readBatchHeader } from '../../records/batch-header.js';
import {
  firstRecordAtTime,
  firstDecompressedAtTime,
  hasCompressedTimestamps,
  type TimedOffset,
} from '../../records/batch-time.js';
import { MalformedBytesError } from '../../records/byte-cursor.js';
import { asOffset, type Offset } from '../../records/offset.js';
import type { GroupLog } from '../../storage/raft-log/group-log.js';
import type { Decompress } from '../base/broker-options.js';
import { isUnreadableBatch } from '../base/errors.js';
import type { RaftGroup } from '../multiraft/raft-group.js';

/**
 * Number of bytes to read at a time in a timestamp search. One read usually covers the range between two adjacent
 * entries of the segment index.
 */
const SEARCH_BYTES = 64 * 1024;

export interface BatchRange {
  /** Log index of the first batch to read. This batch contains `offset` or precedes it in the same segment. */
  readonly first: LogIndex;
  /** Highest log index that may be read. */
  readonly last: LogIndex;
  readonly offset: Offset;
  /** Maximum payload bytes to return. The first batch is returned even if it exceeds this limit. */
  readonly bytesMax: number;
}

/**
 * Returns batches in offset order, starting with the batch that contains `offset`. If log compaction removed that
 * offset, starts with the next batch. Returns an empty list if the batches were truncated or deleted during the
 * read.
 */
export async function readBatches(log: GroupLog, range: BatchRange): Promise<Uint8Array[]> {
  const { first, offset } = range;
  return readFrom(log, await log.locate(first, { offset }), range);
}

export interface EpochEnd {
  /** The highest leader epoch in the log that does not exceed the requested one. */
  readonly epoch: number;
  /** Offset of the first record in a later epoch, or the high watermark if there is none. */
  readonly endOffset: Offset;
}

/** Finds the end of a leader epoch (Raft term) in the committed log. */
export async function readEpochEnd(
  { log, appliedIndex: last }: Pick<RaftGroup, 'log' | 'appliedIndex'>,
  partition: PartitionLog,
  requested: number,
): Promise<EpochEnd> {
  // Binary search for the first entry of a later term.
  let [first, end]: [number, number] = [log.firstIndex, last + 1];
  while (first < end) {
    const middle = Math.floor((first + end) / 2);
    if (log.termAt(asLogIndex(middle)) > requested) end = middle;
    else first = middle + 1;
  }
  const epoch = first > log.firstIndex ? log.termAt(asLogIndex(first - 1)) : requested;
  const range = { first: asLogIndex(first), last, offset: asOffset(0), bytesMax: SEARCH_BYTES };
  const [batch] = await readFrom(log, range.first, range);
  if (batch === undefined) return { epoch, endOffset: partition.highWatermark };
  return {
    epoch,
    endOffset: asOffset(Math.max(readBatchHeader(batch).baseOffset, partition.logStartOffset)),
  };
}

/** The timestamp to search for, and the decompressor for compressed batches. */
export interface TimeSearch {
  readonly timestampMs: number;
  readonly decompress: Decompress;
}

/**
 * Finds the record with the lowest offset whose timestamp is at least `search.timestampMs`. Deleted records are
 * skipped.
 *
 * If all batches are indexed in memory, the search reads one batch. Otherwise it reads the range between two
 * adjacent entries of the segment index. The search reads further only if a batch header overstates the maximum
 * timestamp of its records.
 *
 * @param last Highest log index that may be read.
 * @returns Undefined if there is no such record, or 'gone' if the batch was truncated or deleted during the search.
 */
export async function readFirstAtTime(
  log: GroupLog,
  partition: PartitionLog,
  last: LogIndex,
  search: TimeSearch,
): Promise<TimedOffset | undefined | 'gone'> {
  const { timestampMs } = search;
  for (let from = partition.logStartOffset; ;) {
    const first = partition.indexOfTime(from, timestampMs);
    if (first === undefined) return undefined;
    const byOffset = await log.locate(first, { offset: from });
    const byTime = await log.locate(first, { timestampMs });
    const range = { first, last, offset: from, bytesMax: SEARCH_BYTES };
    const batches = await readFrom(log, asLogIndex(Math.max(byOffset, byTime)), range);
    if (batches.length === 0) return 'gone';
    for (const batch of batches) {
      const start = asOffset(Math.max(from, partition.logStartOffset));
      const found = await firstIn(batch, start, search);
      if (found !== undefined) return found;
      from = endOf(batch);
    }
  }
}

async function firstIn(
  batch: Uint8Array,
  from: Offset,
  { timestampMs, decompress }: TimeSearch,
): Promise<TimedOffset | undefined> {
  const found = firstRecordAtTime(batch, from, timestampMs);
  if (found === undefined || !hasCompressedTimestamps(batch)) return found;
  try {
    const { compression } = readBatchHeader(batch);
    const records = await decompress(batch.subarray(BATCH_HEADER_BYTES), compression);
    return records === undefined ? found : firstDecompressedAtTime(batch, records, from, timestampMs);
  } catch (error) {
    // The first release did not validate compressed batches, so this batch may contain arbitrary bytes.
    if (error instanceof MalformedBytesError || isUnreadableBatch(error)) return found;
    throw error;
  }
}

async function readFrom(
  log: GroupLog,
  start: LogIndex,
  { last, offset, bytesMax }: BatchRange,
): Promise<Uint8Array[]> {
  const end = asLogIndex(last + 1);
  /**
   * The last empty batch that was skipped. It is returned if no other batch is found, so that the consumer can
   * advance past it.
   */
  let passed: Uint8Array[] = [];
  let from = start;
  while (from < end && from >= log.firstIndex) {
    const { entries, next } = await log.readRange(from, end, bytesMax);
    const batches = entries
      .filter(({ kind, payload }) => kind === ENTRY_KIND.RECORD_BATCH && endOf(payload) > offset)
      .map(({ payload }) => payload);
    const found = batches.filter((batch) => readBatchHeader(batch).recordCount > 0);
    if (found.length > 0 || next === from) return found;
    if (batches.length > 0) passed = batches.slice(-1);
    from = next;
  }
  return passed;
}

function endOf(batch: Uint8Array): Offset {
  return endOffsetOf(readBatchHeader(batch));
}
