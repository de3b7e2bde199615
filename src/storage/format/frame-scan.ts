/**
 * Scans the frames of a journal file and distinguishes a torn write at the tail from corruption of fsynced data.
 */
import {
  checkedPayload,
  decodeFrameHeader,
  emptyFrameHeader,
  FRAME_ALIGNMENT_BYTES,
  FRAME_HEADER_BYTES,
  frameBytes,
  type FrameHeader,
  mayBeginFrame,
  unknownFrame,
} from './journal-frame.js';
import { FILE_HEADER_BYTES, type JournalFile } from './journal-file.js';
import { unsupportedFormatError, storageCorrupt } from '../fs/storage-errors.js';

/** The end of the contiguous run of valid frames at the start of a journal file. */
export interface FrameScan {
  /** File position after the last valid frame. */
  readonly end: number;
  /** Number of the last write batch, which is in an earlier file if this file has no frames. */
  readonly lastBatch: number;
  /** File position of the last write batch, or undefined if the file has no frames. */
  readonly lastBatchStart: number | undefined;
}

/** Callback that receives each frame in order. It must not retain `header` or `payload` after it returns. */
export type FrameVisitor = (header: Readonly<FrameHeader>, payload: Buffer, position: number) => void;

/**
 * Visits the frames of a journal file and stops at the first missing or invalid frame.
 *
 * @param bytes The contents of the whole file.
 * @param firstBatch Number of the first write batch in the file.
 * @throws STORAGE_CORRUPT if a valid frame is out of order.
 * @throws DATA_DIRECTORY_UNUSABLE if a frame has an unsupported type or kind. Such a frame is never truncated, even
 * if its payload is invalid.
 */
export function scanFrames(
  file: JournalFile,
  bytes: Buffer,
  firstBatch: number,
  visit: FrameVisitor,
): FrameScan {
  const header = emptyFrameHeader();
  let at = FILE_HEADER_BYTES;
  let lastBatch = firstBatch - 1;
  let lastBatchStart: number | undefined;
  while (decodeFrameHeader(bytes, at, header, file.seed)) {
    const unknown = unknownFrame(header);
    if (unknown !== undefined) throw unsupportedFormatError(file.path, unknown);
    const payload = checkedPayload(bytes, at, header);
    if (payload === undefined) break;
    const continuesBatch = header.batch === lastBatch && header.batchStart === lastBatchStart;
    const startsBatch = header.batch === lastBatch + 1 && header.batchStart === at;
    if (!continuesBatch && !startsBatch) throw storageCorrupt(file.path, at, 'a frame is out of order');
    lastBatch = header.batch;
    lastBatchStart = header.batchStart;
    visit(header, payload, at);
    at += frameBytes(header.payloadBytes);
  }
  return { end: at, lastBatch, lastBatchStart };
}

/** The result of searching for frame headers after the last valid frame of a journal file. */
export interface TailScan {
  /**
   * Position of a header from a later write batch, which proves that the invalid frame had been fsynced. Undefined
   * if the tail is a torn write that can be discarded.
   */
  readonly laterBatchAt: number | undefined;
  /** Position after the last complete or partial header, or `badAt` if there is none. */
  readonly end: number;
}

/**
 * Searches for frame headers at and after the invalid frame at position `badAt`. Stale headers in a recycled file
 * fail the CRC check and are ignored.
 *
 * A write batch is written only after all earlier data is durable. A header whose batch starts after `badAt`
 * therefore proves that the invalid bytes are corruption. Headers whose batch starts at or before `badAt` belong to
 * a write torn by a crash, and the disk may have persisted any part of such a write.
 */
export function scanTail(file: JournalFile, bytes: Buffer, badAt: number): TailScan {
  const header = emptyFrameHeader();
  let end = badAt;
  for (let at = badAt; at + FRAME_HEADER_BYTES <= bytes.length; at += FRAME_ALIGNMENT_BYTES) {
    if (!mayBeginFrame(bytes, at) || !decodeFrameHeader(bytes, at, header, file.seed)) continue;
    if (header.batchStart > badAt) return { laterBatchAt: at, end };
    end = at + FRAME_HEADER_BYTES;
  }
  // Include a partial header at the end of the file. If its missing bytes are zeros, extending the file would make
  // it valid.
  const cutFrom = Math.max(end, bytes.length - FRAME_HEADER_BYTES);
  const cutEnd = endOfData(bytes, cutFrom);
  return { laterBatchAt: undefined, end: cutEnd > cutFrom ? cutEnd : end };
}

/** Returns the position after the last non-zero byte at or after `from`, or `from` if all those bytes are zero. */
export function endOfData(bytes: Buffer, from: number): number {
  for (let at = bytes.length; at > from; at--) if (bytes[at - 1] !== 0) return at;
  return from;
}
