/** Parses the frame and block headers of zstd data (RFC 8878) without decompressing it. */

const MAGIC = 0xfd2fb528;
const SKIPPABLE_MAGIC = 0x184d2a50;
const FLAG = { CHECKSUM: 0x04, SINGLE_SEGMENT: 0x20 } as const;
const BLOCK = { RAW: 0, RLE: 1, COMPRESSED: 2 } as const;
const BLOCK_HEADER_BYTES = 3;
const BLOCK_BYTES_MAX = 128 * 1024;

/** A frame header with a 1 GiB window, and no content size, dictionary or checksum. */
const PLAIN_HEADER = Buffer.from('28b52ffd00a0', 'hex');

export interface ZstdFrame {
  readonly start: number;
  readonly blocksStart: number;
  /** Position after the frame. It is past the end of the input if the frame is truncated. */
  readonly end: number;
  readonly windowBytes: number;
  /** The decompressed size that the header declares, if any. */
  readonly contentBytes: number | undefined;
  /** Upper bound on the decompressed size, computed from the block headers. */
  readonly boundBytes: number;
  readonly hasOversizedBlock: boolean;
}

/** `size` is the decompressed size of an RLE block, and the stored size of other blocks. */
type BlockVisitor = (type: number, size: number, start: number) => void;

/** Returns the position of the first frame at or after `start` that is not a skippable frame. */
export function skipMetadata(input: Buffer, start: number): number {
  let at = start;
  while (at + 8 <= input.length && (input.readUInt32LE(at) & ~0x0f) === SKIPPABLE_MAGIC) {
    at += 8 + input.readUInt32LE(at + 4);
  }
  return at;
}

export function readFrame(input: Buffer, start: number): ZstdFrame {
  if (start + PLAIN_HEADER.length > input.length) throw truncatedFrame();
  if (input.readUInt32LE(start) !== MAGIC) throw new Error('invalid zstd frame magic number');
  const flags = input.readUInt8(start + 4);
  const isSingleSegment = (flags & FLAG.SINGLE_SEGMENT) !== 0;
  const sizeStart = start + (isSingleSegment ? 5 : 6) + ((1 << (flags & 3)) >> 1);
  const sizeBytes = flags >> 6 === 0 ? Number(isSingleSegment) : 1 << (flags >> 6);
  const blocksStart = sizeStart + sizeBytes;
  if (blocksStart > input.length) throw truncatedFrame();
  const contentBytes = readContentSize(input, sizeStart, sizeBytes);
  const window = input.readUInt8(start + 5);
  const windowBytes = isSingleSegment ? (contentBytes ?? 0) : 2 ** (7 + (window >> 3)) * (8 + (window & 7));
  let boundBytes = 0;
  let hasOversizedBlock = false;
  const blocksEnd = visitBlocks(input, blocksStart, (type, size) => {
    boundBytes += type === BLOCK.COMPRESSED ? BLOCK_BYTES_MAX : size;
    hasOversizedBlock ||= size > Math.min(windowBytes, BLOCK_BYTES_MAX);
  });
  const end = blocksEnd + ((flags & FLAG.CHECKSUM) === 0 ? 0 : 4);
  return { start, blocksStart, end, windowBytes, contentBytes, boundBytes, hasOversizedBlock };
}

function readContentSize(input: Buffer, at: number, sizeBytes: number): number | undefined {
  if (sizeBytes === 0) return undefined;
  if (sizeBytes === 8) return Number(input.readBigUInt64LE(at));
  return input.readUIntLE(at, sizeBytes) + (sizeBytes === 2 ? 256 : 0);
}

/** Returns the position after the last block, or Infinity if the input ends before the last block. */
function visitBlocks(input: Buffer, blocksStart: number, visit: BlockVisitor): number {
  for (let at = blocksStart; at + BLOCK_HEADER_BYTES <= input.length;) {
    const header = input.readUIntLE(at, BLOCK_HEADER_BYTES);
    const type = (header >> 1) & 3;
    const start = at + BLOCK_HEADER_BYTES;
    at = start + (type === BLOCK.RLE ? 1 : header >> 3);
    if (at <= input.length) visit(type, header >> 3, start);
    else if (type === BLOCK.RAW) visit(type, input.length - start, start);
    if ((header & 1) === 1) return at;
  }
  return Infinity;
}

/**
 * Copies the blocks of a frame into a well-formed frame. This removes the defects that version 0.2.0 accepted: an
 * incorrect or missing checksum, an incorrect content size, an unused dictionary ID, an oversized window, oversized
 * uncompressed blocks and a missing last block.
 */
export function repairFrame(input: Buffer, { blocksStart, end, boundBytes }: ZstdFrame): Buffer {
  // Splitting a block adds a block header, and one more byte for an RLE block.
  const addedBytes = (BLOCK_HEADER_BYTES + 1) * (Math.ceil(boundBytes / BLOCK_BYTES_MAX) + 1);
  const frame = Buffer.alloc(PLAIN_HEADER.length + Math.min(end, input.length) - blocksStart + addedBytes);
  let at = PLAIN_HEADER.copy(frame);
  visitBlocks(input, blocksStart, (type, size, start) => {
    for (let done = 0; done < size;) {
      const part = type === BLOCK.COMPRESSED ? size : Math.min(size - done, BLOCK_BYTES_MAX);
      at = frame.writeUIntLE((part << 3) | (type << 1), at, BLOCK_HEADER_BYTES);
      if (type === BLOCK.RLE) at = frame.writeUInt8(input.readUInt8(start), at);
      else at += input.copy(frame, at, start + done, start + done + part);
      done += part;
    }
  });
  // An empty last block ends the frame.
  return frame.subarray(0, frame.writeUIntLE(1, at, BLOCK_HEADER_BYTES));
}

export function truncatedFrame(): Error {
  return new Error('zstd frame is truncated');
}
