/** Encodes a Raft entry as a segment frame. See journal-frame.ts for the format. */
import { crc32 } from '../format/crc32.js';

import { encodeFrameHeader, FRAME_HEADER_BYTES, FRAME_TYPE, frameBytes } from '../format/journal-frame.js';
import type { StoredLog } from './stored-log.js';
import type { Entry } from '../../raft/types.js';

export function segmentFrame(
  { index, term, kind, payload }: Entry,
  { group, seed }: Pick<StoredLog, 'group' | 'seed'>,
): Buffer {
  const frame = Buffer.alloc(frameBytes(payload.length));
  frame.set(payload, FRAME_HEADER_BYTES);
  const header = { payloadBytes: payload.length, payloadCrc: crc32(payload), term, kind, group, index };
  encodeFrameHeader(frame, 0, { ...header, type: FRAME_TYPE.ENTRY, batch: 0, batchStart: 0 }, seed);
  return frame;
}
