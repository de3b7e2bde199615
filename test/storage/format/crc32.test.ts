import { crc32 as zlibCrc32 } from 'node:zlib';
import { expect, it } from 'vitest';

import { crc32, shortCrc32 } from '../../../src/storage/format/crc32.js';

it('is the CRC-32 of zlib at every length, alone and behind other bytes', () => {
  const bytes = Uint8Array.from({ length: 5_000 }, (_, at) => (at * at * 167 + 13) & 0xff);
  for (const length of [0, 1, 1_023, 1_024, 1_025, 5_000]) {
    const part = bytes.subarray(0, length);
    expect([crc32(part), crc32(part, 12_345)]).toEqual([zlibCrc32(part), zlibCrc32(part, 12_345)]);
  }
  expect(crc32('n1')).toBe(zlibCrc32('n1'));
});

it('is the same for a short range', () => {
  const bytes = Uint8Array.from({ length: 300 }, (_, at) => at * 167);
  for (let start = 0; start < 256; start++) {
    const [end, before] = [start + (start % 41), start * 0x01010101];
    expect(shortCrc32(bytes, start, end, before)).toBe(zlibCrc32(bytes.subarray(start, end), before));
  }
});
