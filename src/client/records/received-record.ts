/** Records as the SDK hands them out: their fields, and their value in the forms that programs want. */
import type { PartitionRecord } from '../types/types-consumer.js';
import type { PartitionRef } from '../types/types-base.js';
import type { ConsumedRecord, ReadableRecord, RecordHeader } from '../types/types-records.js';

/** Its methods are the prototype's: a record costs no more than its fields. */
class ReceivedRecord implements ReadableRecord {
  readonly offset: number;
  readonly key: Uint8Array | undefined;
  readonly value: Uint8Array | undefined;
  readonly headers: readonly RecordHeader[];
  readonly timestampMs: number;

  constructor({ offset, key, value, headers, timestampMs }: ConsumedRecord) {
    this.offset = offset;
    this.key = key;
    this.value = value;
    this.headers = headers;
    this.timestampMs = timestampMs;
  }

  text(): string | undefined {
    return textOf(this.value);
  }

  json(): unknown {
    const text = this.text();
    return text === undefined ? undefined : JSON.parse(text);
  }

  header(key: string): string | undefined {
    return textOf(this.headers.findLast((header) => header.key === key)?.value);
  }
}

class ReceivedPartitionRecord extends ReceivedRecord implements PartitionRecord {
  readonly topic: string;
  readonly partition: number;

  constructor({ topic, partition }: PartitionRef, record: ConsumedRecord) {
    super(record);
    this.topic = topic;
    this.partition = partition;
  }
}

export function readable(record: ConsumedRecord): ReadableRecord {
  return new ReceivedRecord(record);
}

/** A record with its partition. */
export function withPartition(ref: PartitionRef, record: ConsumedRecord): ReadableRecord & PartitionRecord {
  return new ReceivedPartitionRecord(ref, record);
}

function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes === undefined
    ? undefined
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}
