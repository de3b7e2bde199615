/**
 * Optimized codecs for ProduceStream messages. These codecs are on the hot path, because each record can have its
 * own request and response. The encoder writes directly into a Buffer, and the decoders avoid BigInt
 * (proto-reader.ts). ts-proto handles error responses, and also requests that have unknown fields. The client's
 * request encoder is in client/producer/produce-codec.ts.
 *
 * Property tests verify that encoding and decoding match ts-proto.
 */

import {
  type Acks,
  ProduceStreamRequest,
  ProduceStreamResponse,
} from '../../gen/bellwether/v1/log_service.js';
import { invariant } from '../base/invariant.js';
import { ProtoReader } from './proto-reader.js';
import { asBuffer, numberFieldSize, writeNumberField } from './protobuf.js';

/** Protobuf field tags from log_service.proto, computed as `field number << 3 | wire type`. */
export const REQUEST_TAG = {
  REQUEST_ID: 0x08,
  TOPIC: 0x12,
  PARTITION: 0x18,
  ACKS: 0x20,
  RECORD_BATCH: 0x2a,
  TIMEOUT_MS: 0x30,
  TOPIC_ID: 0x3a,
} as const;
const RESPONSE_TAG = {
  REQUEST_ID: 0x08,
  BASE_OFFSET: 0x10,
  TERM: 0x18,
  RECORD_COUNT: 0x20,
  DUPLICATE: 0x30,
} as const;

const NO_BYTES = new Uint8Array(0);

/**
 * Decodes a ProduceStream request. The record batch is a view of `bytes`, not a copy.
 *
 * @throws the generated decoder's error if the bytes are malformed
 */
export function decodeProduceStreamRequest(bytes: Uint8Array): ProduceStreamRequest {
  const reader = new ProtoReader(bytes);
  const end = bytes.length;
  const request: ProduceStreamRequest = {
    requestId: 0,
    topic: '',
    partition: 0,
    acks: 0,
    recordBatch: NO_BYTES,
    timeoutMs: 0,
    topicId: '',
  };
  while (reader.isBefore(end)) {
    const tag = reader.number();
    if (tag === REQUEST_TAG.REQUEST_ID) request.requestId = reader.number();
    else if (tag === REQUEST_TAG.TOPIC) request.topic = reader.text(end);
    else if (tag === REQUEST_TAG.PARTITION) request.partition = reader.int32();
    else if (tag === REQUEST_TAG.ACKS) request.acks = reader.int32() as Acks;
    else if (tag === REQUEST_TAG.RECORD_BATCH) request.recordBatch = reader.bytes(end);
    else if (tag === REQUEST_TAG.TIMEOUT_MS) request.timeoutMs = reader.int32();
    else if (tag === REQUEST_TAG.TOPIC_ID) request.topicId = reader.text(end);
    else reader.requestFallback();
  }
  return reader.needsFallback ? ProduceStreamRequest.decode(bytes) : request;
}

export function encodeProduceStreamResponse(response: ProduceStreamResponse): Buffer {
  const { requestId, baseOffset, term, recordCount, error } = response;
  if (error !== undefined || baseOffset < 0 || requestId < 0) {
    return asBuffer(ProduceStreamResponse.encode(response).finish());
  }
  const duplicate = Number(response.duplicate);
  const size =
    numberFieldSize(requestId) +
    numberFieldSize(baseOffset) +
    numberFieldSize(term) +
    numberFieldSize(recordCount) +
    numberFieldSize(duplicate);
  const bytes = Buffer.allocUnsafe(size);
  let at = writeNumberField(bytes, 0, RESPONSE_TAG.REQUEST_ID, requestId);
  at = writeNumberField(bytes, at, RESPONSE_TAG.BASE_OFFSET, baseOffset);
  at = writeNumberField(bytes, at, RESPONSE_TAG.TERM, term);
  at = writeNumberField(bytes, at, RESPONSE_TAG.RECORD_COUNT, recordCount);
  at = writeNumberField(bytes, at, RESPONSE_TAG.DUPLICATE, duplicate);
  invariant(at === size, 'the encoded response size must match the computed size', { at, size });
  return bytes;
}

/**
 * Decodes a ProduceStream response.
 *
 * @throws the generated decoder's error if the bytes are malformed
 */
export function decodeProduceStreamResponse(bytes: Uint8Array): ProduceStreamResponse {
  const reader = new ProtoReader(bytes);
  const end = bytes.length;
  const response: ProduceStreamResponse = {
    requestId: 0,
    baseOffset: 0,
    term: 0,
    recordCount: 0,
    error: undefined,
    duplicate: false,
  };
  while (reader.isBefore(end)) {
    const tag = reader.number();
    if (tag === RESPONSE_TAG.REQUEST_ID) response.requestId = reader.number();
    else if (tag === RESPONSE_TAG.BASE_OFFSET) response.baseOffset = reader.number();
    else if (tag === RESPONSE_TAG.TERM) response.term = reader.int32();
    else if (tag === RESPONSE_TAG.RECORD_COUNT) response.recordCount = reader.int32();
    else if (tag === RESPONSE_TAG.DUPLICATE) response.duplicate = reader.number() !== 0;
    else reader.requestFallback();
  }
  return reader.needsFallback ? ProduceStreamResponse.decode(bytes) : response;
}
