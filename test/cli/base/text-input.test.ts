import { expect, it } from 'vitest';
import { textInput } from '../../../src/cli/base/text-input.js';
import { rejection } from '../../client/harness.js';
import { input } from '../run.js';

const LINES = 'k1:tée\nk2:茶\n';
const MARK = '\uFEFF';

function utf16be(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16();
}

/** What is read of `bytes`, which come in chunks of `size`, and what is said of them. */
async function read(bytes: Buffer, size: number): Promise<[string, string[]]> {
  const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, nth) =>
    bytes.subarray(nth * size, (nth + 1) * size),
  );
  const notes: string[] = [];
  const parts: Uint8Array[] = [];
  for await (const part of textInput(input(...chunks), (note) => notes.push(note))) parts.push(part);
  return [Buffer.concat(parts).toString(), notes];
}

it.each([
  ['UTF-8', Buffer.from(LINES), []],
  ['UTF-8 with a byte-order mark', Buffer.from(MARK + LINES), ['skipped the byte-order mark']],
  ['UTF-16 of Windows', Buffer.from(MARK + LINES, 'utf16le'), ['converting the input from UTF-16']],
  ['UTF-16, the high byte first', utf16be(MARK + LINES), ['converting the input from UTF-16']],
])('reads %s, however it is cut into chunks', async (_name, bytes, notes) => {
  for (const size of [1, 2, 3, 5, 1000]) expect(await read(bytes, size)).toEqual([LINES, notes]);
});

it.each([
  ['UTF-16LE', Buffer.from('ab\ncd\n', 'utf16le')],
  ['UTF-16BE', utf16be('ab\ncd\n')],
])('refuses %s that does not say so, and names it', async (encoding, bytes) => {
  const error = await rejection(read(bytes, 1000));
  expect([error.reason, error.metadata['encoding']]).toEqual(['INVALID_REQUEST', encoding]);
});

it('passes bytes that are no text as they are', async () => {
  const bytes = Buffer.from([0xef, 0x00, 0xff, 0x00, 0x0a, 0x01, 0x00]);
  const parts: Uint8Array[] = [];
  for await (const part of textInput(input(bytes), () => undefined)) parts.push(part);
  expect(Buffer.concat(parts)).toEqual(bytes);
});
