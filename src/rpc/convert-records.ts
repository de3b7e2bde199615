/** Converts between the individual records of the gRPC API and the Kafka v2 record batches in the log. */

import type { Record as WireRecord } from '../../gen/bellwether/v1/types.js';
import { decodeRecordBatch } from '../records/batch-decode.js';
import { encodeRecordBatch } from '../records/batch-encode.js';
import { endOffsetOf, hasOffsetGaps, readBatchHeader } from '../records/batch-header.js';
import type { StoredRecord } from '../records/log-record.js';
import { asOffset } from '../records/offset.js';
import { denseBatches } from '../records/batch-rewrite.js';
import { utf8Size } from '../records/utf8.js';
import { invalid } from '../service/call/fields.js';
import type { DecompressionPolicy } from '../service/records/decompress-batches.js';
import { CODEC } from '../wire/codecs.js';

/** Encodes the records as one batch. Records without a timestamp get `nowMs`. */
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
 * Maximum uncompressed record bytes in one response. The first record is returned even if it exceeds the limit.
 * This limit plus one 1 MiB record stays below the default 4 MiB receive limit of gRPC clients.
 */
const RESPONSE_BYTES_MAX = 2 * 1024 * 1024;

/** Maximum protobuf encoding overhead per record and per record header, in bytes. */
const RECORD_OVERHEAD_BYTES = 48;
const HEADER_OVERHEAD_BYTES = 16;

/** Decoded records and the next offset to fetch. */
interface DecodedRecords<R> {
  readonly records: R[];
  readonly nextOffset: number;
}

/** Selects the batches that must be decompressed for `decodeBatches`. */
export function recordsPolicy(recordsMax: number): DecompressionPolicy {
  return { appliesTo: () => true, bytesMax: RESPONSE_BYTES_MAX, recordsMax };
}

/**
 * Selects the batches that must be decompressed for `batchesFor`: those that it rewrites, and snappy and LZ4 batches
 * unless `anyCodec` is set. Clients of the first release support only gzip and zstd.
 */
export function batchesPolicy(anyCodec: boolean, recordsMax: number): DecompressionPolicy {
  return {
    appliesTo(header, sizeBytes) {
      if (hasOffsetGaps(header)) return true;
      if (anyCodec) return false;
      const { compression } = header;
      return compression === CODEC.snappy || compression === CODEC.lz4 || sizeBytes > RESPONSE_BYTES_MAX;
    },
    bytesMax: RESPONSE_BYTES_MAX,
    recordsMax,
  };
}

/**
 * Decodes records starting at `offset`, limited to `recordsMax` records and `RESPONSE_BYTES_MAX` bytes. The batches
 * must have been fetched with `recordsPolicy`.
 */
export function decodeBatches(
  batches: readonly Uint8Array[],
  offset: number,
  recordsMax: number,
): DecodedRecords<WireRecord> {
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
): DecodedRecords<StoredRecord> {
  const records: StoredRecord[] = [];
  let nextOffset = offset;
  let bytes = 0;
  for (const batch of batches) {
    const left = recordsMax - records.length;
    for (const record of decodeRecordBatch(batch, asOffset(offset), left)) {
      bytes += sizeOf(record);
      if (bytes > RESPONSE_BYTES_MAX && records.length > 0) return { records, nextOffset };
      records.push(record);
      nextOffset = record.offset + 1;
    }
    if (records.length >= recordsMax) break;
    // Advance to the end of the batch, because log compaction may have removed its last records.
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
 * Returns the batches that cover the offsets from `offset` to `endOffset`. The batches must have been fetched
 * with `batchesPolicy`.
 *
 * Compacted batches are rewritten so that the offsets within each returned batch are contiguous. Unless `anyCodec`
 * is set, the result is limited to `RESPONSE_BYTES_MAX`. If the first batch exceeds that limit, only the records that
 * fit are returned.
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
  for (const batch of batches) {
    if (nextOffset >= endOffset) break;
    const header = readBatchHeader(batch);
    const isWhole = !hasOffsetGaps(header);
    bytes += batch.length;
    const exceedsLimit = bytes > RESPONSE_BYTES_MAX && !(anyCodec && isWhole);
    if (exceedsLimit && recordBatches.length > 0) break;
    if (isWhole && !exceedsLimit) {
      recordBatches.push(batch);
      nextOffset = endOffsetOf(header);
      continue;
    }
    const found = recordsFrom([batch], offset, Infinity);
    const dense = denseBatches(found.records, header.leaderEpoch);
    bytes += dense.reduce((sum, { length }) => sum + length, -batch.length);
    if (bytes > RESPONSE_BYTES_MAX && recordBatches.length > 0) break;
    recordBatches.push(...dense);
    ({ nextOffset } = found);
    if (nextOffset < endOffsetOf(header)) break;
  }
  return { recordBatches, nextOffset };
}
