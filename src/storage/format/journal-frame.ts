/**
 * Defines the frame, the unit of storage in the journal. A frame consists of a 40-byte header, the payload, and
 * zero padding to a multiple of 8 bytes. All numbers are little-endian.
 *
 * | byte | size | field                                                                       |
 * | ---- | ---- | --------------------------------------------------------------------------- |
 * | 0    | 4    | CRC-32 of bytes 4..40, seeded with the file's seed (see frame-seeds.ts)     |
 * | 4    | 4    | payload size, excluding padding                                             |
 * | 8    | 4    | CRC-32 of the payload                                                       |
 * | 12   | 4    | term                                                                        |
 * | 16   | 4    | batch start: file position of the write batch that contains the frame       |
 * | 20   | 6    | batch: number of that write batch, from 1, counted across all files         |
 * | 26   | 1    | type: 1 ENTRY, 2 HARD_STATE, 3 DROP_GROUP, 4 SNAPSHOT                       |
 * | 27   | 1    | kind. ENTRY: entry kind. HARD_STATE: 1 if there is a vote, otherwise 0.     |
 * |      |      | SNAPSHOT: payload layout version, 1                                         |
 * | 28   | 6    | Raft group ID                                                               |
 * | 34   | 6    | ENTRY: log index. HARD_STATE: commit index. SNAPSHOT: last included index   |
 *
 * An ENTRY frame contains the Raft entry's payload. A HARD_STATE frame contains the ID of the broker voted for, in
 * UTF-8. See snapshot-frame.ts for the payload of a SNAPSHOT frame.
 *
 * The seed changes each time a file is recycled, and a CRC is a bijection of its seed, so a stale frame never
 * passes validation. The header has its own CRC because clients control the payload. They cannot embed a valid
 * header in a payload without knowing the seed.
 */
import { crc32, shortCrc32 } from './crc32.js';

import type { UnsupportedFormat } from '../../raft/unsupported-format.js';
import { FILE_HEADER_BYTES } from './journal-file.js';
import { SNAPSHOT_LAYOUT } from './snapshot-frame.js';

export const FRAME_HEADER_BYTES = 40;
/** Alignment of frame positions in a file. */
export const FRAME_ALIGNMENT_BYTES = 8;

/** Frame type codes. Code 0 is unused, so zero-filled space is never parsed as a frame. */
export const FRAME_TYPE = { ENTRY: 1, HARD_STATE: 2, DROP_GROUP: 3, SNAPSHOT: 4 } as const;
const TYPES = Object.values(FRAME_TYPE).join(', ');

/**
 * Valid values of `kind` for each frame type. The kind of an ENTRY frame is validated together with its payload.
 */
const KINDS: Readonly<Record<number, readonly number[]>> = {
  [FRAME_TYPE.HARD_STATE]: [0, 1],
  [FRAME_TYPE.DROP_GROUP]: [0],
  [FRAME_TYPE.SNAPSHOT]: [SNAPSHOT_LAYOUT],
};

/** Maximum write batch number, Raft group ID and log index in a frame header (48 bits). */
export const FRAME_NUMBER_MAX = 2 ** 48 - 1;

/** A decoded frame header. It is mutable so that a scan can reuse one object without allocating. */
export interface FrameHeader {
  payloadBytes: number;
  payloadCrc: number;
  term: number;
  batchStart: number;
  batch: number;
  type: number;
  kind: number;
  group: number;
  index: number;
}

export function emptyFrameHeader(): FrameHeader {
  return {
    payloadBytes: 0,
    payloadCrc: 0,
    term: 0,
    batchStart: 0,
    batch: 0,
    type: 0,
    kind: 0,
    group: 0,
    index: 0,
  };
}

/** Returns the number of zero padding bytes after a payload. */
export function paddingBytes(payloadBytes: number): number {
  return -payloadBytes & (FRAME_ALIGNMENT_BYTES - 1);
}

/** Returns the total size of a frame, including header, payload and padding. */
export function frameBytes(payloadBytes: number): number {
  return FRAME_HEADER_BYTES + payloadBytes + paddingBytes(payloadBytes);
}

/** Encodes a frame header at position `at` of `target`. */
export function encodeFrameHeader(target: Buffer, at: number, header: FrameHeader, seed: number): void {
  target.writeUInt32LE(header.payloadBytes, at + 4);
  target.writeUInt32LE(header.payloadCrc, at + 8);
  target.writeUInt32LE(header.term, at + 12);
  target.writeUInt32LE(header.batchStart, at + 16);
  target.writeUIntLE(header.batch, at + 20, 6);
  target.writeUInt8(header.type, at + 26);
  target.writeUInt8(header.kind, at + 27);
  target.writeUIntLE(header.group, at + 28, 6);
  target.writeUIntLE(header.index, at + 34, 6);
  target.writeUInt32LE(shortCrc32(target, at + 4, at + FRAME_HEADER_BYTES, seed), at);
}

/**
 * Decodes the frame header at position `at` of `source` into `header`. The frame type and kind are not validated;
 * use `unknownFrame` to check them.
 *
 * @returns True if the header passes its CRC check with `seed`. If false, the contents of `header` are unspecified.
 */
export function decodeFrameHeader(source: Buffer, at: number, header: FrameHeader, seed: number): boolean {
  if (at + FRAME_HEADER_BYTES > source.length) return false;
  const type = source.readUInt8(at + 26);
  if (type === 0) return false;
  const crc = shortCrc32(source, at + 4, at + FRAME_HEADER_BYTES, seed);
  if (crc !== source.readUInt32LE(at)) return false;
  header.payloadBytes = source.readUInt32LE(at + 4);
  header.payloadCrc = source.readUInt32LE(at + 8);
  header.term = source.readUInt32LE(at + 12);
  header.batchStart = source.readUInt32LE(at + 16);
  header.batch = source.readUIntLE(at + 20, 6);
  header.type = type;
  header.kind = source.readUInt8(at + 27);
  header.group = source.readUIntLE(at + 28, 6);
  header.index = source.readUIntLE(at + 34, 6);
  return true;
}

/**
 * Returns a description of the frame's type or kind if either is unsupported, or undefined otherwise. The header
 * layout is the same in every version of the file format.
 */
export function unknownFrame({ type, kind }: Readonly<FrameHeader>): UnsupportedFormat | undefined {
  if (type === FRAME_TYPE.ENTRY) return undefined;
  const kinds = KINDS[type];
  if (kinds === undefined) return { what: 'a journal frame', found: `type ${type}`, known: `types ${TYPES}` };
  if (kinds.includes(kind)) return undefined;
  return { what: `a journal frame of type ${type}`, found: `kind ${kind}`, known: kinds.join(', ') };
}

/**
 * Fast pre-check for a frame header at position `at`. Returns false if no header can start there. `file` must
 * contain the whole journal file. The check is cheaper than decoding, so it speeds up searches through arbitrary
 * bytes.
 */
export function mayBeginFrame(file: Buffer, at: number): boolean {
  if (file[at + 26] === 0) return false;
  const batchStart = file.readUInt32LE(at + 16);
  return batchStart >= FILE_HEADER_BYTES && batchStart <= at && batchStart % FRAME_ALIGNMENT_BYTES === 0;
}

/**
 * Returns a view of the payload of the frame at position `at`. Returns undefined if the payload is truncated or
 * fails its CRC check.
 */
export function checkedPayload(source: Buffer, at: number, header: FrameHeader): Buffer | undefined {
  const start = at + FRAME_HEADER_BYTES;
  if (start + header.payloadBytes > source.length) return undefined;
  const payload = source.subarray(start, start + header.payloadBytes);
  return crc32(payload) === header.payloadCrc ? payload : undefined;
}
