/** Public SDK types for records. */

/** Key, value or header value of a record to produce. Strings are encoded as UTF-8. */
export type Payload = Uint8Array | string;

/** A header of a consumed record. */
export interface RecordHeader {
  /** Header key. */
  readonly key: string;
  /** Header value, or undefined if it is null. */
  readonly value: Uint8Array | undefined;
}

/** A header of a record to produce. A record can have several headers with the same key. */
export interface OutgoingHeader {
  /** Header key. */
  readonly key: string;
  /** Header value. Undefined is sent as null. */
  readonly value?: Payload | null | undefined;
}

/**
 * Headers of a record to produce. Use an object that maps keys to values, or use an array to allow duplicate keys.
 */
export type OutgoingHeaders =
  | readonly OutgoingHeader[]
  | Readonly<Record<string, Payload | null | undefined>>;

/** A record to produce. */
export interface ProducerRecord {
  /** Record key. Undefined is sent as null. */
  readonly key?: Payload | null | undefined;
  /** Record value. Null or undefined produces a tombstone. */
  readonly value: Payload | null | undefined;
  /** Record headers. Defaults to none. */
  readonly headers?: OutgoingHeaders | undefined;
  /** Record timestamp in milliseconds since the Unix epoch. Defaults to the current time. */
  readonly timestampMs?: number | undefined;
}

/** A record read from a partition. */
export interface ConsumedRecord {
  /** Offset of the record in its partition. */
  readonly offset: number;
  /** Record key, or undefined if it is null. */
  readonly key: Uint8Array | undefined;
  /** Record value, or undefined for a tombstone. */
  readonly value: Uint8Array | undefined;
  /** Record headers, in their original order. */
  readonly headers: readonly RecordHeader[];
  /** Record timestamp in milliseconds since the Unix epoch. */
  readonly timestampMs: number;
}

/** A consumed record with methods that decode its value and headers. */
export interface ReadableRecord extends ConsumedRecord {
  /** Returns the value decoded as UTF-8, or undefined if the value is null. */
  text(): string | undefined;
  /**
   * Returns the value parsed as JSON, or undefined if the value is null.
   *
   * @throws SyntaxError if the value is not valid JSON.
   */
  json(): unknown;
  /**
   * Returns the value of the last header with this key, decoded as UTF-8. Returns undefined if the header is
   * missing or null.
   */
  header(key: string): string | undefined;
}

/**
 * Acknowledgment level of a produce request. Determines when the leader responds.
 * - `0`: immediately.
 * - `1`: after the leader has fsynced the batch.
 * - `'all'`: after a quorum of replicas has fsynced the batch.
 */
export type Acks = 0 | 1 | 'all';
