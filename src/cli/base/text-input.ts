/**
 * Text as people's programs save it, as lines of UTF-8: without the byte-order mark, and from UTF-16, as PowerShell writes it.
 * Bytes that are no text pass as they are.
 */
import { createReadStream, openSync } from 'node:fs';
import type { Command } from 'commander';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { CliIo } from './io.js';

/** Where a command reads text. */
export type TextSource = Pick<CliIo, 'stdin' | 'closeStdin' | 'isStdinTty'>;

/** A file instead of stdin. */
export function fileSource(path: string, command: Command): TextSource {
  try {
    const file = createReadStream('', { fd: openSync(path, 'r') });
    return { stdin: file, closeStdin: () => file.destroy() };
  } catch (error) {
    return command.error(
      `error: ${path} cannot be read: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

/** What the first bytes say of the rest. */
type Form = 'plain' | 'utf-8' | 'utf-16le' | 'utf-16be';

const MARKS: readonly (readonly [Exclude<Form, 'plain'>, readonly number[]])[] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
];

/** Bytes that must look like UTF-16 without a mark before it is taken for that; fewer may be anything. */
const LOOKED_AT_MIN = 6;
const LOOKED_AT_MAX = 64;

/**
 * @param note Told once what was read in another way than byte by byte.
 * @throws BellwetherError INVALID_REQUEST, before the first line, for what looks like UTF-16 and does not say so
 */
export async function* textInput(
  input: AsyncIterable<Uint8Array>,
  note: (text: string) => void,
): AsyncGenerator<Uint8Array, void> {
  /** Until it is known what they are. */
  let first: Buffer = Buffer.alloc(0);
  let isKnown = false;
  let decode = (chunk: Uint8Array): Uint8Array => chunk;
  for await (const chunk of input) {
    if (isKnown) {
      yield decode(chunk);
      continue;
    }
    first = Buffer.concat([first, chunk]);
    const start = first;
    if (MARKS.some(([, mark]) => beginsLike(start, mark) === 'perhaps')) continue;
    const [form, mark] = MARKS.find(([, each]) => beginsLike(start, each) === 'yes') ?? ['plain', []];
    if (form === 'plain') checkNoUtf16(first);
    else note(form === 'utf-8' ? 'the byte-order mark was left out' : 'the input was read as UTF-16');
    if (form === 'utf-16le' || form === 'utf-16be') decode = decoderOf(form);
    isKnown = true;
    yield decode(start.subarray(mark.length));
  }
  if (!isKnown && first.length > 0) yield first;
}

function beginsLike(bytes: Uint8Array, mark: readonly number[]): 'yes' | 'no' | 'perhaps' {
  if (!mark.slice(0, bytes.length).every((byte, index) => bytes[index] === byte)) return 'no';
  return bytes.length < mark.length ? 'perhaps' : 'yes';
}

function decoderOf(form: 'utf-16le' | 'utf-16be'): (chunk: Uint8Array) => Uint8Array {
  const decoder = new TextDecoder(form);
  return (chunk) => Buffer.from(decoder.decode(chunk, { stream: true }));
}

/** Every second byte of Western text in UTF-16 is 0: cut into lines byte by byte, each record would be broken. */
function checkNoUtf16(first: Uint8Array): void {
  const bytes = first.subarray(0, Math.min(LOOKED_AT_MAX, first.length - (first.length % 2)));
  if (bytes.length < LOOKED_AT_MIN) return;
  const isZero = (odd: number): boolean => bytes.every((byte, index) => (index % 2 === odd) === (byte === 0));
  const form = isZero(1) ? 'UTF-16LE' : isZero(0) ? 'UTF-16BE' : undefined;
  if (form === undefined) return;
  const message = `the input looks like ${form} without a byte-order mark: convert it first, as with iconv -f ${form} -t UTF-8`;
  throw new BellwetherError('INVALID_REQUEST', message, { metadata: { field: 'stdin', encoding: form } });
}
