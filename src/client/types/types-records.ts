/** The SDK's public types of records. */

/** Bytes of a record; text is sent as UTF-8. */
export type Payload = Uint8Array | string;

/** A header of a record read back. */
export interface RecordHeader {
  readonly key: string;
  /** Undefined is null. */
  readonly value: Uint8Array | undefined;
}

/** A header of a record to append. Keys may repeat. */
export interface OutgoingHeader {
  readonly key: string;
  /** Undefined is null. */
  readonly value?: Payload | null | undefined;
}

/** Headers to append: a list, or an object where each key comes once. */
export type OutgoingHeaders =
  | readonly OutgoingHeader[]
  | Readonly<Record<string, Payload | null | undefined>>;

/** A record to append. */
export interface ProducerRecord {
  /** Undefined is null. */
  readonly key?: Payload | null | undefined;
  /** Undefined is null (a tombstone). */
  readonly value: Payload | null | undefined;
  readonly headers?: OutgoingHeaders | undefined;
  /** Milliseconds since the Unix epoch. Default: now. */
  readonly timestampMs?: number | undefined;
}

/** A record read back. */
export interface ConsumedRecord {
  readonly offset: number;
  readonly key: Uint8Array | undefined;
  readonly value: Uint8Array | undefined;
  readonly headers: readonly RecordHeader[];
  readonly timestampMs: number;
}

/** What the SDK hands out: a record, and its value in the forms that programs want. */
export interface ReadableRecord extends ConsumedRecord {
  /** The value as UTF-8; undefined for null. */
  text(): string | undefined;
  /** The value as JSON; undefined for null. @throws SyntaxError when it is none */
  json(): unknown;
  /** The last header with this key as UTF-8; undefined for null, and where there is none. */
  header(key: string): string | undefined;
}

/** How much must have happened before a produce is acknowledged: none, the leader's disk, a quorum. */
export type Acks = 0 | 1 | 'all';
