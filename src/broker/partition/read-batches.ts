/** Reads the committed record batches of a partition: from an offset on, or the one of a time. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { asLogIndex, ENTRY_KIND, type LogIndex } from '../../raft/types.js';
import { BATCH_HEADER_BYTES, endOffsetOf, readBatchHeader } from '../../records/batch-header.js';
import {
  firstRecordAtTime,
  firstUnpackedAtTime,
  hasHiddenTimes,
  type TimedOffset,
} from '../../records/batch-time.js';
import { MalformedBytesError } from '../../records/byte-cursor.js';
import { asOffset, type Offset } from '../../records/offset.js';
import type { GroupLog } from '../../storage/raft-log/group-log.js';
import type { Decompress } from '../base/broker-options.js';

/** Read at a time while a time is looked for: what stands between two samples of a segment, mostly. */
const SEARCH_BYTES = 64 * 1024;

export interface BatchRange {
  /** Entry to begin at: of the batch that holds `offset`, or of an earlier one in the same segment. */
  readonly first: LogIndex;
  /** Last entry that may be read. */
  readonly last: LogIndex;
  readonly offset: Offset;
  /** Payload bytes; the first batch is returned whatever its size. */
  readonly bytesMax: number;
}

/**
 * @returns Batches in offset order, the first of which holds `offset`, or follows where that was cleaned away; none when the
 * log was cut, or shed them, meanwhile.
 */
export async function readBatches(log: GroupLog, range: BatchRange): Promise<Uint8Array[]> {
  const { first, offset } = range;
  return readFrom(log, await log.locate(first, { offset }), range);
}

/** What is looked for, and how to look into compressed batches. */
export interface TimeSearch {
  readonly timestampMs: number;
  readonly decompress: Decompress;
}

/**
 * Looks for the first record with at least a timestamp, in offset order, among those that are not deleted. Reads
 * one batch where all are known, what stands between two samples of a segment where they are not, and more only
 * where a producer gave a batch a greater time than its records have.
 *
 * @param last Last entry that may be read.
 * @returns Undefined when there is none; 'gone' when the log was cut, or shed the batch, meanwhile.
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
  if (found === undefined || !hasHiddenTimes(batch)) return found;
  try {
    const { compression } = readBatchHeader(batch);
    const records = await decompress(batch.subarray(BATCH_HEADER_BYTES), compression);
    return records === undefined ? found : firstUnpackedAtTime(batch, records, from, timestampMs);
  } catch (error) {
    // The first release appended such batches unopened, so it may hold anything.
    if (error instanceof BellwetherError || error instanceof MalformedBytesError) return found;
    throw error;
  }
}

async function readFrom(
  log: GroupLog,
  start: LogIndex,
  { last, offset, bytesMax }: BatchRange,
): Promise<Uint8Array[]> {
  const end = asLogIndex(last + 1);
  /** One without records that was passed: a reader that finds no other goes on behind it. */
  let passed: Uint8Array[] = [];
  let from = start;
  while (from < end && from >= log.firstIndex) {
    const { entries, next } = await log.readStretch(from, end, bytesMax);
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
