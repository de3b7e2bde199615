/**
 * gRPC handlers for LogService: Produce, Fetch, ListOffsets and InitProducer. The streaming methods are in
 * produce-stream.ts and consume.ts.
 */

import {
  FetchFormat,
  type FetchResponse,
  type ListOffsetsRequest,
  type LogServiceServer,
  LogServiceService,
  OffsetPosition,
  type ProduceRequest,
} from '../../../gen/bellwether/v1/log_service.js';
import { LISTED_RECORDS_MAX, FETCH_RECORDS_MAX } from '../../base/limits.js';
import { checkCount, checkInt, invalid } from '../../service/call/fields.js';
import type { FetchedFromTopic, OffsetPosition as ServicePosition } from '../../service/records/records.js';
import type { Service } from '../../service/service.js';
import { encodeConsumeResponse, encodeFetchResponse } from '../../wire/batch-codec.js';
import { decodeProduceStreamRequest, encodeProduceStreamResponse } from '../../wire/produce-stream-codec.js';
import { adaptBidi } from '../adapt-bidi.js';
import { adaptServerStream } from '../adapt-stream.js';
import { type AdapterOptions, adaptUnary, type ServiceHandlers } from '../adapt.js';
import {
  batchesFor,
  batchesPolicy,
  decodeBatches,
  encodeRecords,
  recordsPolicy,
} from '../convert-records.js';
import { acksField, formatField, undefinedIfDefault } from '../fields.js';
import { serveConsume } from './consume.js';
import { type ProduceCall, serveProduceStream } from './produce-stream.js';

/** Maximum number of records that a fetch returns if the request does not set `max_records`. */
const FETCH_RECORDS_DEFAULT = 500;
/**
 * Maximum number of buffered response bytes per produce stream. The stream is closed if the limit is exceeded. The
 * limit is high enough for 1,000 in-flight requests with large responses.
 */
const PRODUCE_STREAM_BUFFER_BYTES_MAX = 8_388_608;

/** The generated LogService definition, with optimized codecs for batch responses and ProduceStream messages. */
export const LOG_SERVICE = {
  ...LogServiceService,
  fetch: { ...LogServiceService.fetch, responseSerialize: encodeFetchResponse },
  consume: { ...LogServiceService.consume, responseSerialize: encodeConsumeResponse },
  produceStream: {
    ...LogServiceService.produceStream,
    requestDeserialize: decodeProduceStreamRequest,
    responseSerialize: encodeProduceStreamResponse,
  },
};

export function logHandlers(service: Service, options: AdapterOptions): ServiceHandlers<LogServiceServer> {
  return {
    produce: adaptUnary(async (request, caller, call) => {
      const { topic, partition } = request;
      const write = { topic, partition, acks: acksField(request.acks), batch: batchOf(request, Date.now()) };
      const produced = await service.produce(caller, write, call);
      const { baseOffset = -1, term, recordCount, isDuplicate: duplicate } = produced;
      return { partition, baseOffset, term, recordCount, duplicate };
    }, options),

    fetch: adaptUnary(async (request, caller, call) => {
      const { topic, partition, topicId, offset, maxBytes, maxWaitMs: waitMs, allowFollower } = request;
      const recordsMax = undefinedIfDefault(request.maxRecords);
      checkInt('max_records', recordsMax, 1, FETCH_RECORDS_MAX);
      const returnsBatches = formatField(request.format) === FetchFormat.RECORD_BATCHES;
      const fetchOptions = {
        topic,
        partition,
        topicId,
        bytesMax: undefinedIfDefault(maxBytes),
        waitMs,
        allowFollower,
        decompression: returnsBatches
          ? batchesPolicy(request.anyCodec, recordsMax ?? Infinity)
          : recordsPolicy(recordsMax ?? FETCH_RECORDS_DEFAULT),
      };
      for (let from = offset; ;) {
        const fetched = await service.fetch(caller, { ...fetchOptions, offset: from }, call);
        const response = returnsBatches
          ? batchesResponse(fetched, from, request.anyCodec, recordsMax ?? Infinity)
          : recordsResponse(fetched, from, recordsMax ?? FETCH_RECORDS_DEFAULT);
        const { records, recordBatches, nextOffset, highWatermark } = response;
        const isCompactedAway = records.length + recordBatches.length === 0 && nextOffset > from;
        // Skip batches whose records were all removed by log compaction. Clients would interpret an empty response
        // as the end of the partition.
        if (!isCompactedAway || nextOffset >= highWatermark) return response;
        from = nextOffset;
      }
    }, options),

    listOffsets: adaptUnary((request, caller, call) => {
      const { topic, partition } = request;
      return service.listOffset(caller, { topic, partition, at: positionOf(request) }, call);
    }, options),

    produceStream: adaptBidi((stream: ProduceCall) => serveProduceStream(service, stream, options), {
      ...options,
      sendBufferBytesMax: PRODUCE_STREAM_BUFFER_BYTES_MAX,
    }),

    consume: adaptServerStream((request, stream) => serveConsume(service, request, stream), options),

    initProducer: adaptUnary((request, caller, call) => service.initProducer(caller, request, call), options),
  };
}

function positionOf({ at, timestampMs }: ListOffsetsRequest): ServicePosition {
  switch (at) {
    case OffsetPosition.EARLIEST:
      return 'earliest';
    case OffsetPosition.UNSPECIFIED:
    case OffsetPosition.LATEST:
      return 'latest';
    case OffsetPosition.TIMESTAMP:
      return { timestampMs };
    default:
      throw invalid('at', 'must be EARLIEST, LATEST or TIMESTAMP', at);
  }
}

/** Returns the batch to append: the request's `record_batch`, or a new batch encoded from its `records`. */
function batchOf(request: ProduceRequest, nowMs: number): Uint8Array {
  if (request.recordBatch === undefined) {
    checkCount('records', request.records, 1, LISTED_RECORDS_MAX);
    return encodeRecords(request.records, nowMs);
  }
  if (request.records.length > 0) throw invalid('record_batch', 'must not be set together with records');
  return request.recordBatch;
}

function recordsResponse(fetched: FetchedFromTopic, offset: number, recordsMax: number): FetchResponse {
  return {
    ...decodeBatches(fetched.batches, offset, recordsMax),
    recordBatches: [],
    highWatermark: fetched.highWatermark,
    logStartOffset: fetched.logStartOffset,
    topicId: fetched.topicId,
  };
}

/**
 * Builds a fetch response from complete record batches. The response ends with the batch that contains the last
 * requested record.
 */
function batchesResponse(
  fetched: FetchedFromTopic,
  offset: number,
  anyCodec: boolean,
  recordsMax: number,
): FetchResponse {
  const { batches, highWatermark, logStartOffset, topicId } = fetched;
  const readable = batchesFor(batches, offset, offset + recordsMax, anyCodec);
  return { records: [], ...readable, highWatermark, logStartOffset, topicId };
}
