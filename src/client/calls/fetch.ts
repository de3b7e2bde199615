/**
 * Fetches committed records from a partition. Brokers validate every produced batch, including compressed batches.
 * By default, brokers decompress snappy and LZ4 batches for gRPC clients. This call sets `anyCodec` to receive the
 * batches in their stored form, and decompresses them in the client.
 */
import { FetchFormat, LogServiceService } from '../../../gen/bellwether/v1/log_service.js';
import type { FetchResponse } from '../../../gen/bellwether/v1/log_service.js';
import { checkRef } from '../base/checked-argument.js';
import { checkedChoice, checkedOption } from '../base/checked-option.js';
import { recordsOf } from '../records/consumed-batch.js';
import { readable } from '../records/received-record.js';
import { TIMEOUT_MAX_MS } from '../base/call-options.js';
import type { Session } from '../routing/session.js';
import type { ReadableRecord, FetchOptions, FetchResult, PartitionRef } from '../types/types.js';
import { FETCH_RECORDS_MAX } from '../../base/limits.js';

const MAX_RECORDS_DEFAULT = 500;

/** Default response size limit in bytes. */
const MAX_BYTES_DEFAULT = 1024 * 1024;
const MAX_BYTES_MAX = 2 * 1024 * 1024;

const OPTIONS = {
  maxRecords: true,
  wholeBatches: true,
  maxBytes: true,
  maxWaitMs: true,
  allowFollower: true,
} as const;

/**
 * Time in milliseconds reserved for the network round trip of a long poll. It is subtracted from the attempt's
 * timeout.
 */
const RESPONSE_MARGIN_MS = 250;

/**
 * Fetches records starting at `offset`. The long-poll timeout is shorter than the attempt timeout, so an idle
 * partition returns an empty result instead of a timeout error. If no leader is known, any replica can serve the
 * records below its own high watermark.
 */
export async function fetch(
  session: Session,
  ref: PartitionRef,
  offset: number,
  options: FetchOptions | undefined,
): Promise<FetchResult> {
  checkRef(ref);
  const { topic, partition } = ref;
  checkedOption('offset', offset, 0, Number.MAX_SAFE_INTEGER);
  const maxBytes = checkedOption('maxBytes', options?.maxBytes ?? MAX_BYTES_DEFAULT, 1, MAX_BYTES_MAX);
  const maxWaitMs = checkedOption('maxWaitMs', options?.maxWaitMs ?? 0, 0, TIMEOUT_MAX_MS);
  const maxRecords = checkedOption(
    'maxRecords',
    options?.maxRecords ?? MAX_RECORDS_DEFAULT,
    1,
    FETCH_RECORDS_MAX,
  );
  const wholeBatches = checkedChoice('wholeBatches', options?.wholeBatches ?? false, [true, false]);
  const allowFollower = checkedChoice('allowFollower', options?.allowFollower ?? false, [true, false]);
  const topicId = session.fetchPositions.topicIdAt(ref, offset);
  const response = await session
    .call({
      method: LogServiceService.fetch,
      request: (timeoutMs) => ({
        topic,
        partition,
        offset,
        topicId,
        maxRecords,
        maxBytes,
        maxWaitMs: Math.min(maxWaitMs, Math.max(0, Math.floor(timeoutMs) - RESPONSE_MARGIN_MS)),
        format: session.smallFetches ? FetchFormat.RECORDS : FetchFormat.RECORD_BATCHES,
        allowFollower,
        anyCodec: true,
      }),
      effect: 'read',
      route: session.leaderOf(ref, allowFollower ? 'any' : 'leader_or_any'),
      expectedMs: maxWaitMs,
      options,
      optionNames: OPTIONS,
    })
    .catch((error: unknown) => {
      session.fetchPositions.failed([ref], error);
      throw error;
    });
  const result = toFetchResult(ref, response, offset, maxRecords, wholeBatches);
  session.fetchPositions.fetched(ref, result.nextOffset, response.topicId);
  return result;
}

/**
 * Decodes up to `maxRecords` records starting at `offset`. If `wholeBatches` is set, also decodes the rest of the
 * last batch. If a batch cannot be decoded, returns the records that precede that batch.
 *
 * @throws BellwetherError CORRUPT_RECORD_BATCH or UNSUPPORTED_RECORD_BATCH if a batch cannot be decoded and no
 * records precede it.
 */
function toFetchResult(
  ref: PartitionRef,
  response: FetchResponse,
  offset: number,
  maxRecords: number,
  wholeBatches: boolean,
): FetchResult {
  const { highWatermark, logStartOffset } = response;
  if (response.records.length > 0) {
    const { nextOffset } = response;
    const sent = response.records.map(({ offset, key, value, headers, timestampMs }) =>
      readable({
        ...{ offset, key, value, timestampMs },
        headers: headers.map((header) => ({ key: header.key, value: header.value })),
      }),
    );
    return { records: sent, highWatermark, logStartOffset, nextOffset };
  }
  const records: ReadableRecord[] = [];
  const result = (nextOffset: number) => ({ records, highWatermark, logStartOffset, nextOffset });
  const offsetAfterLast = (): number => (records.at(-1)?.offset ?? offset - 1) + 1;
  for (const batch of response.recordBatches) {
    try {
      const limit = wholeBatches ? Number.MAX_SAFE_INTEGER : maxRecords - records.length;
      for (const record of recordsOf(ref, batch, offset, limit)) records.push(record);
    } catch (error) {
      if (records.length === 0) throw error;
      return result(offsetAfterLast());
    }
    if (records.length >= maxRecords) return result(offsetAfterLast());
  }
  return result(response.nextOffset);
}
