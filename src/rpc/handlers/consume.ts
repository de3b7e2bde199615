/**
 * gRPC handler for LogService.Consume, which streams fetched records. At most one response is buffered at a time.
 */

import {
  type ConsumeRequest,
  type ConsumeResponse,
  FetchFormat,
  OffsetPosition,
} from '../../../gen/bellwether/v1/log_service.js';
import type { ConsumeRequest as ServiceRequest } from '../../service/records/consume.js';
import { invalid } from '../../service/call/fields.js';
import type { Service } from '../../service/service.js';
import { LIMITS } from '../../broker/base/limits.js';
import type { Fetched } from '../../broker/partition/partition-host.js';
import type { ResponseStream } from '../adapt-stream.js';
import { batchesFor, batchesPolicy, decodeBatches, recordsPolicy } from '../convert-records.js';
import { formatField, undefinedIfDefault } from '../fields.js';
import { FETCH_RECORDS_MAX } from '../../base/limits.js';

/** Maximum size of a response in bytes, excluding the records. */
const ENVELOPE_BYTES = 64;

/** Serves a Consume call. Resolves when the stream has ended. */
export async function serveConsume(
  service: Service,
  request: ConsumeRequest,
  stream: ResponseStream<ConsumeResponse>,
): Promise<void> {
  const returnsBatches = formatField(request.format) === FetchFormat.RECORD_BATCHES;
  const responseOf = returnsBatches ? batches(request.anyCodec) : records;
  const sink = {
    get isClosed() {
      return stream.isClosed;
    },
    get isFull() {
      return stream.bufferedBytes > 0;
    },
    send(fetched: Fetched, offset: number, endOffset: number, topicId = ''): number {
      const response = { ...responseOf(fetched, offset, endOffset), topicId };
      const bytes = Math.min(
        LIMITS.fetchBytesMax,
        fetched.batches.reduce((sum, batch) => sum + batch.length, ENVELOPE_BYTES),
      );
      stream.send(response, bytes);
      return response.nextOffset;
    },
    onChange(resume: () => void): void {
      stream.onSent(resume);
      stream.onClosed(resume);
    },
  };
  const { topic, partition, topicId, endOffset, untilEnd, maxBytes, allowFollower } = request;
  await service.consume(
    stream.caller,
    {
      topic,
      partition,
      topicId,
      start: startOf(request),
      endOffset,
      untilEnd,
      bytesMax: undefinedIfDefault(maxBytes),
      allowFollower,
      decompression: returnsBatches
        ? batchesPolicy(request.anyCodec, Infinity)
        : recordsPolicy(FETCH_RECORDS_MAX),
      sink,
    },
    { timeoutMs: Infinity },
  );
  stream.close();
}

function startOf({ start }: ConsumeRequest): ServiceRequest['start'] {
  switch (start?.$case) {
    case undefined:
      return 'latest';
    case 'offset':
      return start.value;
    case 'timestampMs':
      return { timestampMs: start.value };
    case 'position':
      if (start.value === OffsetPosition.EARLIEST) return 'earliest';
      if (start.value === OffsetPosition.LATEST || start.value === OffsetPosition.UNSPECIFIED)
        return 'latest';
      throw invalid('position', 'must be EARLIEST or LATEST', start.value);
  }
}

type Records = Omit<ConsumeResponse, 'topicId'>;

function records(fetched: Fetched, offset: number, endOffset: number): Records {
  const { highWatermark, logStartOffset } = fetched;
  const recordsMax = Math.min(FETCH_RECORDS_MAX, endOffset - offset);
  const found = decodeBatches(fetched.batches, offset, recordsMax);
  return {
    records: found.records.filter((record) => record.offset < endOffset),
    recordBatches: [],
    highWatermark,
    logStartOffset,
    nextOffset: Math.min(found.nextOffset, endOffset),
  };
}

function batches(anyCodec: boolean) {
  return (fetched: Fetched, offset: number, endOffset: number): Records => {
    const { highWatermark, logStartOffset } = fetched;
    const readable = batchesFor(fetched.batches, offset, endOffset, anyCodec);
    return { records: [], ...readable, highWatermark, logStartOffset };
  };
}
