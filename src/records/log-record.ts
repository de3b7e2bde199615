/** Types for records that are appended to or read from the log. */

import type { Offset } from './offset.js';

/** A record header. A record can have several headers with the same key. */
export interface LogRecordHeader {
  readonly key: string;
  /** Header value. Undefined represents null. */
  readonly value: Uint8Array | undefined;
}

/** A record to append. */
export interface LogRecord {
  /** Record key. Undefined represents null. */
  readonly key: Uint8Array | undefined;
  /** Record value. Undefined represents null (a tombstone). */
  readonly value: Uint8Array | undefined;
  readonly headers: readonly LogRecordHeader[];
  /** Timestamp in milliseconds since the Unix epoch, or -1 if there is none. */
  readonly timestampMs: number;
}

/** A record that has been assigned an offset. */
export interface StoredRecord extends LogRecord {
  readonly offset: Offset;
}
