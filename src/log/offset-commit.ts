/**
 * Serializes the payload of a COMMIT_OFFSETS Raft entry. The entry holds one consumer group's offset for the
 * partition. Performs no I/O.
 */

import { invariant } from '../base/invariant.js';
import { ByteCursor, MalformedBytesError } from '../records/byte-cursor.js';
import { decodeUtf8, utf8Size, writeUtf8 } from '../records/utf8.js';
import { readVarint, varintSize, writeVarint } from '../records/varint.js';
import {
  type Committer,
  type ConsumerGroupOffset,
  groupOffsetSize,
  offsetMetadataSize,
  readGroupOffset,
  readOffsetMetadata,
  writeGroupOffset,
  writeOffsetMetadata,
} from './consumer-group-offset.js';

/** Format version of a plain offset commit, stored in the first byte of the payload. */
export const OFFSET_COMMIT_VERSION = 2;
/** Format version of an offset deletion, which has the same layout as a commit. Requires feature level 2. */
export const OFFSET_DELETION_VERSION = 3;
/** Format version of an offset commit followed by offset metadata. Requires feature level 2. */
export const OFFSET_COMMIT_WITH_METADATA_VERSION = 4;

/** An offset commit, which states that a consumer group has processed all records below `offset`. */
export interface OffsetCommit extends ConsumerGroupOffset, Committer {
  readonly group: string;
  /**
   * Whether this entry deletes the group's committed offset instead of setting it. The deletion is ignored if the
   * group committed an offset after `committedAtMs`.
   */
  readonly deletes?: boolean | undefined;
}

/**
 * Serializes an offset commit. Layout: version (1 byte), claim flag (1 byte, 0 or 1), group name size (varint),
 * group name (UTF-8), then the committed offset as defined in consumer-group-offset.ts.
 */
export function encodeOffsetCommit(commit: OffsetCommit): Uint8Array {
  const groupSize = utf8Size(commit.group);
  const hasMetadata = commit.deletes !== true && commit.note !== undefined;
  const offsetSize = groupOffsetSize(commit) + (hasMetadata ? offsetMetadataSize(commit) : 0);
  const payload = new Uint8Array(2 + varintSize(groupSize) + groupSize + offsetSize);
  payload[0] = hasMetadata
    ? OFFSET_COMMIT_WITH_METADATA_VERSION
    : commit.deletes === true
      ? OFFSET_DELETION_VERSION
      : OFFSET_COMMIT_VERSION;
  payload[1] = commit.claim ? 1 : 0;
  let position = writeVarint(payload, 2, groupSize);
  position = writeUtf8(payload, position, commit.group);
  position = writeGroupOffset(payload, position, commit);
  if (hasMetadata) writeOffsetMetadata(payload, position, commit);
  return payload;
}

/**
 * Deserializes a payload written by `encodeOffsetCommit`. The payload comes from the Raft log and has passed
 * checksum verification, so a malformed payload is an invariant violation.
 */
export function decodeOffsetCommit(payload: Uint8Array): OffsetCommit {
  const cursor = new ByteCursor(payload);
  try {
    const version = cursor.readByte();
    const deletes = version === OFFSET_DELETION_VERSION;
    const hasMetadata = version === OFFSET_COMMIT_WITH_METADATA_VERSION;
    const isKnown = deletes || hasMetadata || version === OFFSET_COMMIT_VERSION;
    invariant(isKnown, 'unknown offset commit version', { version });
    const claim = cursor.readByte();
    invariant(claim <= 1, 'the claim flag of an offset commit must be 0 or 1', { claim });
    const group = decodeUtf8(cursor.take(readVarint(cursor)));
    const stored = { ...readGroupOffset(cursor), ...(hasMetadata && readOffsetMetadata(cursor)) };
    invariant(cursor.remainingBytes === 0, 'trailing bytes after the offset commit', {
      remainingBytes: cursor.remainingBytes,
    });
    return { group, claim: claim === 1, ...stored, ...(deletes && { deletes }) };
  } catch (error) {
    invariant(!(error instanceof MalformedBytesError), 'malformed offset commit', {
      error: String(error),
    });
    throw error;
  }
}
