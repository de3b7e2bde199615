/** Looks up an offset by timestamp within a record batch. */

import {
  type BatchHeader,
  endOffsetOf,
  hasLogAppendTime,
  hasOffsetGaps,
  readBatchHeader,
} from './batch-header.js';
import { asOffset, type Offset } from './offset.js';
import { RecordWalk } from './record-walk.js';

/** The offset and timestamp of a record. */
export interface TimedOffset {
  readonly offset: Offset;
  /** Record timestamp, in milliseconds since the Unix epoch. */
  readonly timestampMs: number;
}

/**
 * Returns the first record with an offset of at least `fromOffset` and a timestamp of at least `timestampMs`.
 * Returns undefined if no record matches. `batch` must have passed `validateRecordBatch`.
 *
 * Compressed batches are not decompressed, so their result is approximate. If the batch's maximum timestamp is at
 * least `timestampMs`, the result is the batch's first offset at or after `fromOffset`. A consumer that starts at
 * that offset misses no records. Use `firstDecompressedAtTime` for an exact result.
 */
export function firstRecordAtTime(
  batch: Uint8Array,
  fromOffset: Offset,
  timestampMs: number,
): TimedOffset | undefined {
  const header = readBatchHeader(batch);
  const { baseOffset, recordCount, baseTimestampMs, maxTimestampMs, compression } = header;
  if (recordCount === 0 || maxTimestampMs < timestampMs || fromOffset >= endOffsetOf(header))
    return undefined;
  const isLogAppendTime = hasLogAppendTime(header);
  if (!isLogAppendTime && compression === 0) {
    return firstOf(new RecordWalk(batch), header, fromOffset, timestampMs);
  }
  return {
    offset: asOffset(Math.max(baseOffset, fromOffset)),
    timestampMs: isLogAppendTime ? maxTimestampMs : baseTimestampMs,
  };
}

/**
 * Searches a compressed batch for the first record with an offset of at least `fromOffset` and a timestamp of at
 * least `timestampMs`. `records` is the decompressed body of the batch.
 *
 * @throws MalformedBytesError if the records are malformed. Earlier releases stored compressed batches without
 * validating them.
 */
export function firstDecompressedAtTime(
  batch: Uint8Array,
  records: Uint8Array,
  fromOffset: Offset,
  timestampMs: number,
): TimedOffset | undefined {
  return firstOf(new RecordWalk(records, 0), readBatchHeader(batch), fromOffset, timestampMs);
}

/** Returns whether the batch must be decompressed to read its record timestamps. */
export function hasCompressedTimestamps(batch: Uint8Array): boolean {
  const header = readBatchHeader(batch);
  return header.compression !== 0 && !hasLogAppendTime(header);
}

function firstOf(
  walk: RecordWalk,
  header: BatchHeader,
  fromOffset: Offset,
  timestampMs: number,
): TimedOffset | undefined {
  const { baseOffset, recordCount, baseTimestampMs } = header;
  const isDense = !hasOffsetGaps(header);
  for (let nth = 0; nth < recordCount; nth++) {
    walk.skim();
    const delta = isDense ? nth : walk.offsetDelta;
    const found = baseTimestampMs + walk.timestampDeltaMs;
    if (baseOffset + delta >= fromOffset && found >= timestampMs) {
      return { offset: asOffset(baseOffset + delta), timestampMs: found };
    }
  }
  return undefined;
}
