/** Builds valid and malformed frames of the compression codecs. */
import { xxhash32 } from '../../src/wire/decoders/xxhash32.js';

export const hex = (text: string): Buffer => Buffer.from(text, 'hex');

export function littleEndian(value: number, size = 4): Buffer {
  const bytes = Buffer.alloc(size);
  bytes.writeUIntLE(value, 0, size);
  return bytes;
}

/** A snappy-java stream of raw snappy blocks. */
export function xerial(blocks: readonly Buffer[], version = '01'): Buffer {
  const header = hex(`82534e4150505900000000${version}00000001`);
  return Buffer.concat([header, ...blocks.flatMap((block) => [littleEndian(block.length).reverse(), block])]);
}

/** @param descriptor The frame descriptor without its checksum. Defaults to independent blocks of 64 KiB. */
export function lz4Frame(blocks: readonly (Buffer | { stored: Buffer })[], descriptor = '6040'): Buffer {
  const checksum = (xxhash32(hex(descriptor)) >> 8) & 0xff;
  const body = blocks.flatMap((block) =>
    'stored' in block
      ? [littleEndian(2 ** 31 + block.stored.length), block.stored]
      : [littleEndian(block.length), block],
  );
  return Buffer.concat([hex(`04224d18${descriptor}`), Buffer.of(checksum), ...body, littleEndian(0)]);
}

/** A zstd RLE block that repeats the letter a. */
export const zstdRun = (size: number): Buffer => Buffer.concat([littleEndian((size << 3) | 2, 3), hex('61')]);

/** @param descriptor The frame header without the magic number. Defaults to a window of 2 MiB. */
export function zstdFrame(blocks: readonly Buffer[], descriptor = '0058'): Buffer {
  return Buffer.concat([hex(`28b52ffd${descriptor}`), ...blocks, hex('010000')]);
}
