/**
 * Optimized encoder for responses that contain record batches. This encoder copies each batch once. ts-proto makes
 * three copies: into a growing buffer, out of that buffer and into a Buffer.
 *
 * A property test verifies that both encoders produce identical output.
 */

import { ConsumeResponse, FetchResponse } from '../../gen/bellwether/v1/log_service.js';
import { invariant } from '../base/invariant.js';
import {
  asBuffer,
  numberFieldSize,
  textFieldSize,
  varintSize,
  writeNumberField,
  writeTextField,
  writeVarint,
} from './protobuf.js';

/** A Consume or Fetch response. The two message types use the same field numbers (log_service.proto). */
type BatchResponse = ConsumeResponse | FetchResponse;

/** Protobuf field tags, computed as `field number << 3 | wire type`. */
const TAG = {
  RECORD_BATCHES: 0x12,
  HIGH_WATERMARK: 0x18,
  LOG_START_OFFSET: 0x20,
  NEXT_OFFSET: 0x28,
  TOPIC_ID: 0x32,
} as const;

export function encodeConsumeResponse(response: ConsumeResponse): Buffer {
  return response.records.length > 0
    ? asBuffer(ConsumeResponse.encode(response).finish())
    : encodeBatches(response);
}

export function encodeFetchResponse(response: FetchResponse): Buffer {
  return response.records.length > 0
    ? asBuffer(FetchResponse.encode(response).finish())
    : encodeBatches(response);
}

function encodeBatches(response: BatchResponse): Buffer {
  const { recordBatches, highWatermark, logStartOffset, nextOffset, topicId } = response;
  let size = numberFieldSize(highWatermark) + numberFieldSize(logStartOffset) + numberFieldSize(nextOffset);
  size += textFieldSize(topicId);
  for (const batch of recordBatches) size += 1 + varintSize(batch.length) + batch.length;
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const batch of recordBatches) {
    bytes[at] = TAG.RECORD_BATCHES;
    at = writeVarint(bytes, at + 1, batch.length);
    bytes.set(batch, at);
    at += batch.length;
  }
  at = writeNumberField(bytes, at, TAG.HIGH_WATERMARK, highWatermark);
  at = writeNumberField(bytes, at, TAG.LOG_START_OFFSET, logStartOffset);
  at = writeNumberField(bytes, at, TAG.NEXT_OFFSET, nextOffset);
  at = writeTextField(bytes, at, TAG.TOPIC_ID, topicId);
  invariant(at === size, 'the encoded response size must match the computed size', { at, size });
  return bytes;
}
