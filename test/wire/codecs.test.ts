import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { CODEC, codecOf } from '../../src/wire/codecs.js';
import { loadAccelerators } from '../../src/wire/decoders/accelerators.js';
import { type DecodeOptions, isTooLarge } from '../../src/wire/decoders/decoder.js';
import { loadZstd } from '../../src/wire/decoders/zstd.js';
import { compressedText, LZ4_TEXT, ZSTD_TEXT } from './compressed-text.js';
import { hex, lz4Frame, xerial, zstdFrame, zstdRun } from './frames.js';
import { compress } from './snappy.js';

const TEXT = compressedText();
const BYTES = Buffer.from(TEXT);
const LZ4_LINKED = Buffer.from(LZ4_TEXT, 'base64');
const ZSTD = Buffer.from(ZSTD_TEXT, 'base64');
const join = (...parts: Buffer[]): Buffer => Buffer.concat(parts);
const letters = (count: number): string => 'a'.repeat(count);

/** One literal, a match of 4,099 bytes and five literals. */
const LZ4_BLOCK = hex(`1f610100${'ff'.repeat(16)}00506161616161`);
const LZ4_BLOCK_TEXT = letters(4_105);
/** The letter a, with a content checksum and a block checksum. */
const LZ4_CHECKSUMS = '04224d187440bd010000806156740d550000000056740d55';
const A = { stored: hex('61') };

/** Returns the decompressed text, or a description of the error. */
function outcome(compression: number, bytes: Buffer, options: Partial<DecodeOptions> = {}): string {
  try {
    const output = codecOf(compression)?.decompress(bytes, {
      rules: 'stored',
      bytesMax: 2 ** 20,
      ...options,
    });
    return Buffer.from(output ?? []).toString('latin1');
  } catch (error) {
    return isTooLarge(error) ? 'too large' : String(error);
  }
}

beforeAll(loadZstd);

describe.each([
  ['gzip', CODEC.gzip, gzipSync(BYTES)],
  ['raw snappy', CODEC.snappy, compress(BYTES)],
  ['xerial snappy', CODEC.snappy, xerial([BYTES.subarray(0, 32_768), BYTES.subarray(32_768)].map(compress))],
  ['LZ4', CODEC.lz4, LZ4_LINKED],
  ['zstd', CODEC.zstd, ZSTD],
])('%s', (_, compression, bytes) => {
  it('decompresses up to exactly the output limit', () => {
    expect(outcome(compression, bytes, { bytesMax: TEXT.length })).toBe(TEXT);
    expect(outcome(compression, bytes, { bytesMax: TEXT.length - 1 })).toBe('too large');
  });

  it.each([0, 3, 12])('rejects the first %i bytes', (size) => {
    expect(outcome(compression, bytes.subarray(0, size), { rules: 'produce' })).toMatch(/^Error/);
  });
});

it.each([
  ['concatenated snappy streams', CODEC.snappy, join(xerial([hex('010061')]), xerial([hex('010061')])), 'aa'],
  ['LZ4 checksums', CODEC.lz4, hex(LZ4_CHECKSUMS), 'a'],
  ['an LZ4 content size', CODEC.lz4, lz4Frame([A], '68400100000000000000'), 'a'],
  ['compressed LZ4 blocks', CODEC.lz4, lz4Frame([LZ4_BLOCK, A]), `${LZ4_BLOCK_TEXT}a`],
  [
    'tiny LZ4 blocks',
    CODEC.lz4,
    lz4Frame(
      Array.from({ length: 20_000 }, () => A),
      '6070',
    ),
    letters(20_000),
  ],
  [
    'tiny zstd blocks in a 128 MiB window',
    CODEC.zstd,
    zstdFrame(
      Array.from({ length: 20_000 }, () => zstdRun(1)),
      '0088',
    ),
    letters(20_000),
  ],
  [
    'several zstd frames',
    CODEC.zstd,
    join(zstdFrame([zstdRun(1)]), hex('502a4d180100000000'), ZSTD),
    `a${TEXT}`,
  ],
])('a new batch may have %s', (_, compression, bytes, text) => {
  expect(outcome(compression, bytes, { rules: 'produce' })).toBe(text);
});

it.each([
  ['short snappy output', CODEC.snappy, hex('020061'), 'a\0', 'declared'],
  ['long snappy output', CODEC.snappy, hex('01046161'), 'a', 'declared'],
  ['snappy stream version 0', CODEC.snappy, xerial([hex('010061')], '00'), 'a', 'version'],
  ['linked LZ4 blocks', CODEC.lz4, LZ4_LINKED, TEXT, 'linked blocks'],
  [
    'an LZ4 match in another block',
    CODEC.lz4,
    lz4Frame([A, hex('000100506161616161')]),
    letters(10),
    'malformed',
  ],
  [
    'an LZ4 match before the start',
    CODEC.lz4,
    lz4Frame([hex('000100506161616161')]),
    '\0\0\0\0aaaaa',
    'malformed',
  ],
  ['an LZ4 block that ends with a match', CODEC.lz4, lz4Frame([hex('10610100')]), letters(5), 'malformed'],
  ['an empty LZ4 block', CODEC.lz4, lz4Frame([{ stored: hex('') }, A]), 'a', 'empty block'],
  ['LZ4 version 0', CODEC.lz4, lz4Frame([A], '2040'), 'a', 'version'],
  ['reserved LZ4 bits', CODEC.lz4, lz4Frame([A], '6041'), 'a', 'reserved'],
  ['an LZ4 block size of 16 KiB', CODEC.lz4, lz4Frame([A], '6030'), 'a', 'maximum block size'],
  ['a bad LZ4 header checksum', CODEC.lz4, hex(LZ4_CHECKSUMS.replace('bd', '00')), 'a', 'header checksum'],
  ['a bad LZ4 block checksum', CODEC.lz4, hex(LZ4_CHECKSUMS.replace('56', '00')), 'a', 'block checksum'],
  ['a bad LZ4 content checksum', CODEC.lz4, hex(LZ4_CHECKSUMS.replace(/55$/, '00')), 'a', 'content checksum'],
  ['a bad LZ4 content size', CODEC.lz4, lz4Frame([A], '68400200000000000000'), 'a', 'content size'],
  ['bytes after an LZ4 frame', CODEC.lz4, join(lz4Frame([A]), hex('00')), 'a', 'trailing'],
  ['a zstd window of 1.5 GiB', CODEC.zstd, zstdFrame([zstdRun(1)], '00a4'), 'a', 'window'],
  ['a bad zstd checksum', CODEC.zstd, join(ZSTD.subarray(0, -4), hex('00000000')), TEXT, 'corrupt'],
  ['a missing zstd checksum', CODEC.zstd, ZSTD.subarray(0, -4), TEXT, 'truncated'],
  ['no last zstd block', CODEC.zstd, zstdFrame([zstdRun(1)]).subarray(0, -3), 'a', 'truncated'],
  ['a bad zstd content size', CODEC.zstd, zstdFrame([zstdRun(1)], '2009'), 'a', 'corrupt'],
  ['a zstd dictionary ID', CODEC.zstd, zstdFrame([zstdRun(1)], '015807'), 'a', 'corrupt'],
  ['an oversized zstd block', CODEC.zstd, zstdFrame([zstdRun(300_000)]), letters(300_000), 'block size'],
  ['bytes after a zstd frame', CODEC.zstd, join(ZSTD, Buffer.alloc(9)), TEXT, 'magic'],
])('a batch with %s is readable if stored, and rejected if new', (_, compression, bytes, text, problem) => {
  expect(outcome(compression, bytes)).toBe(text);
  expect(outcome(compression, bytes, { rules: 'produce' })).toMatch(new RegExp(`^Error: .*${problem}`));
});

it.each(['produce', 'stored'] as const)('rejects oversized output under the %s rules', (rules) => {
  const longMatch = lz4Frame([hex(`1f610100${'ff'.repeat(60_000)}00`)]);
  expect(outcome(CODEC.lz4, longMatch, { rules })).toContain('maximum block size');
  expect(outcome(CODEC.snappy, hex('ffffffff0f0061'), { rules })).toBe('too large');
  const runs = Array.from({ length: 10_000 }, () => zstdRun(2 ** 17));
  expect(outcome(CODEC.zstd, zstdFrame(runs), { rules })).toBe('too large');
});

it.each([
  ['snappy', CODEC.snappy, compress(BYTES.subarray(0, 5_000))],
  ['LZ4', CODEC.lz4, lz4Frame([LZ4_BLOCK, LZ4_BLOCK])],
])('the native %s decoder does not change the outcome for damaged data', (_, compression, bytes) => {
  const accelerators = loadAccelerators();
  const damage = fc.array(fc.tuple(fc.nat(bytes.length - 1), fc.nat(255)), { maxLength: 2 });
  fc.assert(
    fc.property(damage, fc.constantFrom('produce', 'stored'), (changes, rules) => {
      const damaged = Buffer.from(bytes);
      for (const [at, value] of changes) damaged[at] = value;
      expect(outcome(compression, damaged, { rules, accelerators })).toBe(
        outcome(compression, damaged, { rules }),
      );
    }),
    { numRuns: 500 },
  );
});
