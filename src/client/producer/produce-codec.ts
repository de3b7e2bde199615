/**
 * Custom protobuf encoder for ProduceStream requests, which are on the hot path. The generated encoder copies each
 * batch twice. The custom encoder is zero-copy if the batch's buffer has enough headroom. A test checks that it is
 * compatible with the generated encoder.
 */
import type { Acks } from '../../../gen/bellwether/v1/log_service.js';
import { invariant } from '../../base/invariant.js';
import { REQUEST_TAG } from '../../wire/produce-stream-codec.js';
import {
  numberFieldSize,
  textFieldSize,
  varintSize,
  writeNumberField,
  writeTextField,
  writeVarint,
} from '../../wire/protobuf.js';

/** Fields of one ProduceStream request. The field numbers are in proto/bellwether/v1/log_service.proto. */
export interface StreamedBatch {
  readonly requestId: number;
  readonly topic: string;
  /** Expected topic ID. If empty, the broker matches the topic by name only. */
  readonly topicId: string;
  readonly partition: number;
  readonly acks: Acks;
  readonly recordBatch: Uint8Array;
  /**
   * Number of free bytes in front of `recordBatch` in the same buffer. The request encoder can overwrite these
   * bytes.
   */
  readonly headroomBytes: number;
  readonly timeoutMs: number;
}

export function encodeStreamedBatch(batch: StreamedBatch): Buffer {
  const { recordBatch, headroomBytes } = batch;
  const frontBytes = prefixSize(batch);
  if (headroomBytes >= frontBytes) {
    const { buffer, byteOffset, length } = recordBatch;
    const bytes = Buffer.from(buffer, byteOffset - frontBytes, frontBytes + length);
    writePrefix(bytes, batch, frontBytes);
    return bytes;
  }
  const bytes = Buffer.allocUnsafe(frontBytes + recordBatch.length);
  writePrefix(bytes, batch, frontBytes);
  bytes.set(recordBatch, frontBytes);
  return bytes;
}

function prefixSize(batch: StreamedBatch): number {
  return (
    numberFieldSize(batch.requestId) +
    textFieldSize(batch.topic) +
    textFieldSize(batch.topicId) +
    numberFieldSize(batch.partition) +
    numberFieldSize(batch.acks) +
    numberFieldSize(batch.timeoutMs) +
    (1 + varintSize(batch.recordBatch.length))
  );
}

/** Writes all fields that precede the batch bytes. The record batch is encoded as the last field. */
function writePrefix(bytes: Buffer, batch: StreamedBatch, frontBytes: number): void {
  let at = writeNumberField(bytes, 0, REQUEST_TAG.REQUEST_ID, batch.requestId);
  at = writeTextField(bytes, at, REQUEST_TAG.TOPIC, batch.topic);
  at = writeNumberField(bytes, at, REQUEST_TAG.PARTITION, batch.partition);
  at = writeNumberField(bytes, at, REQUEST_TAG.ACKS, batch.acks);
  at = writeNumberField(bytes, at, REQUEST_TAG.TIMEOUT_MS, batch.timeoutMs);
  at = writeTextField(bytes, at, REQUEST_TAG.TOPIC_ID, batch.topicId);
  bytes[at] = REQUEST_TAG.RECORD_BATCH;
  at = writeVarint(bytes, at + 1, batch.recordBatch.length);
  invariant(at === frontBytes, 'the size of the encoded request prefix does not match the precomputed size', {
    at,
    frontBytes,
  });
}
