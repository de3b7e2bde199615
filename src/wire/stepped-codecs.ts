/**
 * JavaScript decoders for the compression codecs that Node does not provide. They work in short steps to avoid
 * blocking the event loop.
 */

import { createRequire } from 'node:module';
import { Decompress } from 'fzstd';

interface Lz4 {
  /** Decompresses one block and returns the end position of the output in `target`. */
  decompressBlock(
    source: Uint8Array,
    target: Uint8Array,
    sourceStart: number,
    sourceSize: number,
    targetStart: number,
  ): number;
}

interface Snappy {
  uncompress(compressed: Buffer): Buffer;
}

// lz4js and snappyjs have no type definitions.
const load = createRequire(import.meta.url);
const lz4 = load('lz4js') as Lz4;
const snappy = load('snappyjs') as Snappy;

/** The error code that node:zlib uses if the output exceeds the size limit. */
const TOO_LARGE = 'ERR_BUFFER_TOO_LARGE';

/**
 * An incremental decoder that yields decompressed chunks. `bytesMax` is the maximum output size. Chunks after the
 * first `bytesMax` bytes of output may contain invalid data.
 */
export type Steps = (bytes: Uint8Array, bytesMax: number) => Generator<Uint8Array, void>;

export function tooLarge(): Error {
  return Object.assign(new RangeError('decompressed size exceeds the limit'), { code: TOO_LARGE });
}

/**
 * Magic bytes of the snappy-java (xerial) stream format. The rest of the stream contains the version, the minimum
 * compatible version and length-prefixed blocks.
 */
const XERIAL_MAGIC = Buffer.from('82534e4150505900', 'hex');
const XERIAL_HEADER_BYTES = 16;

export const snappySteps: Steps = function* (bytes, bytesMax) {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (!view.subarray(0, XERIAL_MAGIC.length).equals(XERIAL_MAGIC)) {
    yield uncompressed(view, bytesMax);
    return;
  }
  let leftBytes = bytesMax;
  for (let at = XERIAL_HEADER_BYTES; at < view.length;) {
    const size = view.readInt32BE(at);
    const block = uncompressed(view.subarray(at + 4, at + 4 + size), leftBytes);
    leftBytes -= block.length;
    yield block;
    at += 4 + size;
  }
};

/** Decompresses a raw snappy block, after checking the uncompressed length in its header against `bytesMax`. */
function uncompressed(block: Buffer, bytesMax: number): Uint8Array {
  let size = 0;
  for (let i = 0; i < 5; i++) {
    const byte = block[i] ?? 0;
    size += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) break;
  }
  if (size > bytesMax) throw tooLarge();
  return snappy.uncompress(block);
}

const LZ4_MAGIC = 0x184d2204;
const LZ4_FLAG = { DICTIONARY: 0x01, CONTENT_SIZE: 0x08, BLOCK_CHECKSUM: 0x10 } as const;
/** Flag in the LZ4 block size field that marks an uncompressed block. */
const LZ4_STORED = 0x80000000;
/** Maximum distance of a back-reference to earlier LZ4 blocks, in bytes. */
const LZ4_WINDOW_BYTES = 65_536;

/**
 * Decodes one LZ4 frame. A frame has a header of at least 7 bytes, followed by length-prefixed blocks. A block
 * length of zero ends the frame.
 */
export const lz4Steps: Steps = function* (bytes, bytesMax) {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (view.readUInt32LE(0) !== LZ4_MAGIC) throw new Error('invalid LZ4 frame magic number');
  const flags = view.readUInt8(4);
  if ((flags & LZ4_FLAG.DICTIONARY) !== 0) throw new Error('LZ4 frames with a dictionary are not supported');
  const blockBytesMax = 2 ** (8 + 2 * ((view.readUInt8(5) >> 4) & 0x07));
  const checksumBytes = (flags & LZ4_FLAG.BLOCK_CHECKSUM) === 0 ? 0 : 4;
  let window = Buffer.alloc(0);
  let doneBytes = 0;
  for (let at = (flags & LZ4_FLAG.CONTENT_SIZE) === 0 ? 7 : 15; ;) {
    const field = view.readUInt32LE(at);
    if (field === 0) return;
    const size = field % LZ4_STORED;
    const start = at + 4;
    at = start + size + checksumBytes;
    if (at > view.length) throw new Error('LZ4 frame is truncated');
    if (doneBytes > bytesMax) throw tooLarge();
    const target = Buffer.alloc(window.length + blockBytesMax);
    target.set(window);
    const end =
      field === size
        ? lz4.decompressBlock(view, target, start, size, window.length)
        : window.length + view.copy(target, window.length, start, start + size);
    if (end > target.length)
      throw new Error('LZ4 block exceeds the maximum block size declared in the frame header');
    const block = target.subarray(window.length, end);
    doneBytes += block.length;
    window = target.subarray(Math.max(0, end - LZ4_WINDOW_BYTES), end);
    yield block;
  }
};

/** Number of compressed bytes that the zstd decoder processes per step. */
const ZSTD_STEP_BYTES = 16_384;

export const zstdSteps: Steps = function* (bytes, bytesMax) {
  if (bytes.length === 0) throw new Error('zstd input is empty');
  const output: Uint8Array[] = [];
  let doneBytes = 0;
  const decoder = new Decompress((piece) => {
    doneBytes += piece.length;
    if (doneBytes > bytesMax) throw tooLarge();
    output.push(piece);
  });
  for (let at = 0; at < bytes.length; at += ZSTD_STEP_BYTES) {
    const end = at + ZSTD_STEP_BYTES;
    decoder.push(bytes.subarray(at, end), end >= bytes.length);
    yield* output.splice(0);
  }
};
