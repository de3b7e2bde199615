/**
 * The requests of a ProduceStream as bytes. By hand, as this is the hot path: the generated encoder copies a batch
 * twice, this one not at all where the batch has room in front of it. A test holds the two together.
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

/** What one request carries. Field numbers: proto/bellwether/v1/log_service.proto. */
export interface StreamedBatch {
  readonly requestId: number;
  readonly topic: string;
  /** Empty: whichever topic has the name. */
  readonly topicId: string;
  readonly partition: number;
  readonly acks: Acks;
  readonly recordBatch: Uint8Array;
  /** Bytes in front of `recordBatch`, in its memory, that may be written over. */
  readonly headroomBytes: number;
  readonly timeoutMs: number;
}

export function encodeStreamedBatch(batch: StreamedBatch): Buffer {
  const { recordBatch, headroomBytes } = batch;
  const frontBytes = frontSize(batch);
  if (headroomBytes >= frontBytes) {
    const { buffer, byteOffset, length } = recordBatch;
    const bytes = Buffer.from(buffer, byteOffset - frontBytes, frontBytes + length);
    writeFront(bytes, batch, frontBytes);
    return bytes;
  }
  const bytes = Buffer.allocUnsafe(frontBytes + recordBatch.length);
  writeFront(bytes, batch, frontBytes);
  bytes.set(recordBatch, frontBytes);
  return bytes;
}

function frontSize(batch: StreamedBatch): number {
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

/** The batch stands last, behind all that is in front of it. */
function writeFront(bytes: Buffer, batch: StreamedBatch, frontBytes: number): void {
  let at = writeNumberField(bytes, 0, REQUEST_TAG.REQUEST_ID, batch.requestId);
  at = writeTextField(bytes, at, REQUEST_TAG.TOPIC, batch.topic);
  at = writeNumberField(bytes, at, REQUEST_TAG.PARTITION, batch.partition);
  at = writeNumberField(bytes, at, REQUEST_TAG.ACKS, batch.acks);
  at = writeNumberField(bytes, at, REQUEST_TAG.TIMEOUT_MS, batch.timeoutMs);
  at = writeTextField(bytes, at, REQUEST_TAG.TOPIC_ID, batch.topicId);
  bytes[at] = REQUEST_TAG.RECORD_BATCH;
  at = writeVarint(bytes, at + 1, batch.recordBatch.length);
  invariant(at === frontBytes, 'the fields in front of a batch have the size that was computed', {
    at,
    frontBytes,
  });
}
