/** The payload of a Raft entry of kind COMMIT_OFFSETS: one consumer group's offset in this partition. Pure. */

import { invariant } from '../base/invariant.js';
import { ByteCursor, MalformedBytesError } from '../records/byte-cursor.js';
import { decodeUtf8, utf8Size, writeUtf8 } from '../records/utf8.js';
import { readVarint, varintSize, writeVarint } from '../records/varint.js';
import {
  type Committer,
  type ConsumerGroupOffset,
  groupOffsetSize,
  noteSize,
  readGroupOffset,
  readNote,
  writeGroupOffset,
  writeNote,
} from './consumer-group-offset.js';

/** First byte of the payload; another number is another layout. */
export const OFFSET_COMMIT_VERSION = 2;
/** The same layout, of a deletion. Known from feature level 2 on. */
export const OFFSET_DELETION_VERSION = 3;
/** The layout of a commit, with a note behind it. Known from feature level 2 on, too. */
export const NOTED_COMMIT_VERSION = 4;

/** A consumer group has processed everything below `offset`. */
export interface OffsetCommit extends ConsumerGroupOffset, Committer {
  readonly group: string;
  /** All that the group has here is deleted instead, unless it has committed later than `committedAtMs`. */
  readonly deletes?: boolean | undefined;
}

/** Layout: version byte, claim byte (1 or 0), group size varint, group in UTF-8, and as group-offset.ts says. */
export function encodeOffsetCommit(commit: OffsetCommit): Uint8Array {
  const groupSize = utf8Size(commit.group);
  const isNoted = commit.deletes !== true && commit.note !== undefined;
  const offsetSize = groupOffsetSize(commit) + (isNoted ? noteSize(commit) : 0);
  const payload = new Uint8Array(2 + varintSize(groupSize) + groupSize + offsetSize);
  payload[0] = isNoted
    ? NOTED_COMMIT_VERSION
    : commit.deletes === true
      ? OFFSET_DELETION_VERSION
      : OFFSET_COMMIT_VERSION;
  payload[1] = commit.claim ? 1 : 0;
  let position = writeVarint(payload, 2, groupSize);
  position = writeUtf8(payload, position, commit.group);
  position = writeGroupOffset(payload, position, commit);
  if (isNoted) writeNote(payload, position, commit);
  return payload;
}

/**
 * Reads what `encodeOffsetCommit` wrote. Damage breaks an invariant: the payload comes out of the Raft log,
 * whose checksum was right.
 */
export function decodeOffsetCommit(payload: Uint8Array): OffsetCommit {
  const cursor = new ByteCursor(payload);
  try {
    const version = cursor.readByte();
    const deletes = version === OFFSET_DELETION_VERSION;
    const isNoted = version === NOTED_COMMIT_VERSION;
    const isKnown = deletes || isNoted || version === OFFSET_COMMIT_VERSION;
    invariant(isKnown, 'offset commit of an unknown version', { version });
    const claim = cursor.readByte();
    invariant(claim <= 1, 'a commit claims its generation or does not', { claim });
    const group = decodeUtf8(cursor.take(readVarint(cursor)));
    const stored = { ...readGroupOffset(cursor), ...(isNoted && readNote(cursor)) };
    invariant(cursor.remainingBytes === 0, 'bytes follow an offset commit', {
      remainingBytes: cursor.remainingBytes,
    });
    return { group, claim: claim === 1, ...stored, ...(deletes && { deletes }) };
  } catch (error) {
    invariant(!(error instanceof MalformedBytesError), 'offset commit is malformed', {
      error: String(error),
    });
    throw error;
  }
}
