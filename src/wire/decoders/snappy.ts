/** Decodes snappy data: one raw block, or the stream format of snappy-java (xerial). */
import { copyLiteral, copyMatch, type Decoder, tooLarge, tryAccelerator } from './decoder.js';

/** The magic bytes are followed by the version, the minimum compatible version and length-prefixed blocks. */
const XERIAL_MAGIC = Buffer.from('82534e4150505900', 'hex');
const XERIAL_HEADER_BYTES = 16;
const SIZE_BYTES_MAX = 5;

const TAG = { LITERAL: 0, COPY_1: 1, COPY_2: 2, COPY_4: 3 } as const;
/** Longest literal whose length is stored in its tag. Larger values give the number of length bytes. */
const SHORT_LITERAL_BYTES_MAX = 60;

/** A block, with the decompressed size that it declares and the position of its first element. */
type BlockVisitor = (block: Buffer, sizeBytes: number, start: number) => void;

export const decodeSnappy: Decoder = (input, { rules, bytesMax, accelerators }) => {
  const isStrict = rules === 'produce';
  let totalBytes = 0;
  visitBlocks(input, isStrict, (_, sizeBytes) => {
    totalBytes += sizeBytes;
    if (totalBytes > bytesMax) throw tooLarge();
  });
  const output = new Uint8Array(totalBytes);
  let at = 0;
  visitBlocks(input, isStrict, (block, sizeBytes, start) => {
    const target = output.subarray(at, at + sizeBytes);
    at += sizeBytes;
    if (!tryAccelerator(target, () => accelerators?.snappy?.(block)))
      decodeBlock(block, start, target, isStrict);
  });
  return output;
};

function visitBlocks(input: Buffer, isStrict: boolean, visit: BlockVisitor): void {
  if (!hasStreamHeader(input, 0)) {
    visitBlock(input, visit);
    return;
  }
  for (let at = 0; at < input.length;) {
    // Streams may be concatenated.
    if (hasStreamHeader(input, at)) {
      if (at + XERIAL_HEADER_BYTES > input.length) throw truncated();
      if (isStrict && input.readInt32BE(at + XERIAL_MAGIC.length) < 1) {
        throw new Error('snappy stream has an unsupported version');
      }
      at += XERIAL_HEADER_BYTES;
      continue;
    }
    const start = at + 4;
    if (start > input.length) throw truncated();
    const size = input.readInt32BE(at);
    if (size <= 0) throw new Error(`snappy block has the invalid length ${size}`);
    at = start + size;
    if (isStrict && at > input.length) throw truncated();
    visitBlock(input.subarray(start, at), visit);
  }
}

function hasStreamHeader(input: Buffer, at: number): boolean {
  return input[at] === XERIAL_MAGIC[0] && XERIAL_MAGIC.equals(input.subarray(at, at + XERIAL_MAGIC.length));
}

function visitBlock(block: Buffer, visit: BlockVisitor): void {
  let sizeBytes = 0;
  for (let at = 0; at < Math.min(SIZE_BYTES_MAX, block.length); at++) {
    const byte = block[at] ?? 0;
    sizeBytes += (byte & 0x7f) * 2 ** (7 * at);
    if (byte < 0x80) {
      visit(block, sizeBytes, at + 1);
      return;
    }
  }
  throw new Error('snappy block has an invalid decompressed size');
}

/** Unless `isStrict` is set, output that differs from the declared size is truncated or padded with zeros. */
function decodeBlock(block: Buffer, start: number, target: Uint8Array, isStrict: boolean): void {
  let at = start;
  let to = 0;
  while (at < block.length && to < target.length) {
    const tag = block[at++] ?? 0;
    const type = tag & 3;
    let size = (tag >> 2) + 1;
    if (type === TAG.LITERAL) {
      if (size > SHORT_LITERAL_BYTES_MAX) {
        const lengthBytes = size - SHORT_LITERAL_BYTES_MAX;
        if (at + lengthBytes > block.length) throw truncated();
        size = block.readUIntLE(at, lengthBytes) + 1;
        at += lengthBytes;
      }
      if (at + size > block.length) throw truncated();
      copyLiteral(block, at, target, to, size);
      at += size;
    } else {
      const distanceBytes = type === TAG.COPY_4 ? 4 : type;
      if (at + distanceBytes > block.length) break;
      let distance = block[at] ?? 0;
      if (type === TAG.COPY_1) {
        size = ((tag >> 2) & 7) + 4;
        distance |= (tag >> 5) << 8;
      } else if (type === TAG.COPY_2) distance |= (block[at + 1] ?? 0) << 8;
      else distance = block.readInt32LE(at);
      at += distanceBytes;
      if (distance > to || (isStrict && distance <= 0))
        throw new Error('snappy block has an invalid copy offset');
      copyMatch(target, to, distance, size);
    }
    to += size;
  }
  if (isStrict && (to !== target.length || at !== block.length)) {
    throw new Error('snappy block does not match its declared decompressed size');
  }
}

function truncated(): Error {
  return new Error('snappy data is truncated');
}
