/** Records as people type them, to and from the Kafka v2 batches that are stored. */

import type { Record as WireRecord } from '../../gen/bellwether/v1/types.js';
import { decodeRecordBatch } from '../records/batch-decode.js';
import { encodeRecordBatch } from '../records/batch-encode.js';
import { endOffsetOf, lacksRecords, readBatchHeader } from '../records/batch-header.js';
import type { StoredRecord } from '../records/log-record.js';
import { asOffset } from '../records/offset.js';
import { denseBatches } from '../records/remaining-records.js';
import { utf8Size } from '../records/utf8.js';
import { invalid } from '../service/call/fields.js';
import { readableBatch, unpackedBatch } from '../wire/unpacked-batch.js';

/** One batch of all the records; those without a timestamp get `nowMs`. */
export function encodeRecords(records: readonly WireRecord[], nowMs: number): Uint8Array {
  return encodeRecordBatch(
    records.map(({ key, value, headers, timestampMs }, i) => {
      if (timestampMs < 0) {
        throw invalid(`records[${String(i)}].timestamp_ms`, 'must not be negative', timestampMs);
      }
      return {
        key,
        value,
        headers: headers.map((header) => ({ key: header.key, value: header.value })),
        timestampMs: timestampMs === 0 ? nowMs : timestampMs,
      };
    }),
  );
}

/**
 * Bytes of records that one answer may come to, a first record aside, however well they were compressed. With a record of 1 MiB
 * that is still less than the 4 MiB which gRPC's clients take unless they are told otherwise.
 */
const ANSWER_BYTES_MAX = 2 * 1024 * 1024;

/** What a record, and each of its headers, takes in a message beside its payload, at most. */
const RECORD_OVERHEAD_BYTES = 48;
const HEADER_OVERHEAD_BYTES = 16;

/** Some records, and the offset at which to go on. */
interface Found<R> {
  readonly records: R[];
  readonly nextOffset: number;
}

/** Records from `offset` on: `recordsMax` at most, and no more bytes than one answer may have. */
export function decodeBatches(
  batches: readonly Uint8Array[],
  offset: number,
  recordsMax: number,
): Found<WireRecord> {
  const { records, nextOffset } = recordsFrom(batches, offset, recordsMax);
  return {
    records: records.map((record) => ({
      offset: record.offset,
      key: record.key,
      value: record.value,
      headers: record.headers.map(({ key, value }) => ({ key, value })),
      timestampMs: record.timestampMs,
    })),
    nextOffset,
  };
}

function recordsFrom(
  batches: readonly Uint8Array[],
  offset: number,
  recordsMax: number,
): Found<StoredRecord> {
  const records: StoredRecord[] = [];
  let nextOffset = offset;
  let bytes = 0;
  for (const batch of batches) {
    const left = recordsMax - records.length;
    for (const record of decodeRecordBatch(unpackedBatch(batch), asOffset(offset), left)) {
      bytes += sizeOf(record);
      if (bytes > ANSWER_BYTES_MAX && records.length > 0) return { records, nextOffset };
      records.push(record);
      nextOffset = record.offset + 1;
    }
    if (records.length >= recordsMax) break;
    // The last records of a batch may have been cleaned away.
    nextOffset = endOffsetOf(readBatchHeader(batch));
  }
  return { records, nextOffset };
}

function sizeOf({ key, value, headers }: StoredRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) {
    bytes += HEADER_OVERHEAD_BYTES + utf8Size(header.key) + (header.value?.length ?? 0);
  }
  return bytes;
}

/**
 * Batches from `offset` up to the one that reaches `endOffset`, without holes between the offsets of their records. For a reader
 * that may not know every codec they are ones that it reads, and no more bytes than one answer may have: of a first batch that
 * comes to more, the records that fit.
 */
export function batchesFor(
  batches: readonly Uint8Array[],
  offset: number,
  endOffset: number,
  anyCodec: boolean,
): { readonly recordBatches: Uint8Array[]; readonly nextOffset: number } {
  const recordBatches: Uint8Array[] = [];
  let nextOffset = offset;
  let bytes = 0;
  for (const stored of batches) {
    if (nextOffset >= endOffset) break;
    const header = readBatchHeader(stored);
    const isWhole = !lacksRecords(header);
    const batch = anyCodec || !isWhole ? stored : readableBatch(stored);
    bytes += batch.length;
    const isTooMuch = bytes > ANSWER_BYTES_MAX && !(anyCodec && isWhole);
    if (isTooMuch && recordBatches.length > 0) break;
    if (isWhole && !isTooMuch) {
      recordBatches.push(batch);
      nextOffset = endOffsetOf(header);
      continue;
    }
    const found = recordsFrom([stored], offset, Infinity);
    const dense = denseBatches(found.records, header.leaderEpoch);
    bytes += dense.reduce((sum, { length }) => sum + length, -batch.length);
    if (bytes > ANSWER_BYTES_MAX && recordBatches.length > 0) break;
    recordBatches.push(...dense);
    ({ nextOffset } = found);
    if (nextOffset < endOffsetOf(header)) break;
  }
  return { recordBatches, nextOffset };
}
