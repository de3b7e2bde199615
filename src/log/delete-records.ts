/** Serializes the payload of a DELETE_RECORDS Raft entry, which advances the log start offset. Performs no I/O. */

import { invariant } from '../base/invariant.js';
import { ByteCursor, MalformedBytesError } from '../records/byte-cursor.js';
import { asOffset, type Offset } from '../records/offset.js';
import { readVarlong, varlongSize, writeVarlong } from '../records/varint.js';

/** Format version, stored in the first byte of the payload. */
export const DELETE_RECORDS_VERSION = 1;

/** A command to delete the committed records below `beforeOffset`. */
export interface DeleteRecords {
  readonly beforeOffset: Offset;
}

/** Serializes a DELETE_RECORDS payload. Layout: version (1 byte), offset (varlong, see varint.ts). */
export function encodeDeleteRecords(deletion: DeleteRecords): Uint8Array {
  const offset = asOffset(deletion.beforeOffset);
  const payload = new Uint8Array(1 + varlongSize(offset));
  payload[0] = DELETE_RECORDS_VERSION;
  writeVarlong(payload, 1, offset);
  return payload;
}

/**
 * Deserializes a payload written by `encodeDeleteRecords`. The payload comes from the Raft log and has passed
 * checksum verification, so a malformed payload is an invariant violation.
 */
export function decodeDeleteRecords(payload: Uint8Array): DeleteRecords {
  const cursor = new ByteCursor(payload);
  try {
    const version = cursor.readByte();
    invariant(version === DELETE_RECORDS_VERSION, 'unknown DELETE_RECORDS payload version', { version });
    const beforeOffset = asOffset(readVarlong(cursor));
    invariant(cursor.remainingBytes === 0, 'trailing bytes after the DELETE_RECORDS payload', {
      remainingBytes: cursor.remainingBytes,
    });
    return { beforeOffset };
  } catch (error) {
    invariant(!(error instanceof MalformedBytesError), 'malformed DELETE_RECORDS payload', {
      error: String(error),
    });
    throw error;
  }
}
