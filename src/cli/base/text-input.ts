/**
 * Normalizes text input to UTF-8. Strips the byte-order mark and converts UTF-16 input, such as PowerShell output.
 * Input without a byte-order mark, including binary data, passes through unchanged.
 */
import { createReadStream, openSync } from 'node:fs';
import type { Command } from 'commander';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { CliIo } from './io.js';

/** The input of a command: stdin or a file. */
export type TextSource = Pick<CliIo, 'stdin' | 'closeStdin' | 'isStdinTty'>;

/** Opens a file to read in place of stdin. Reports a usage error if the file cannot be opened. */
export function fileSource(path: string, command: Command): TextSource {
  try {
    const file = createReadStream('', { fd: openSync(path, 'r') });
    return { stdin: file, closeStdin: () => file.destroy() };
  } catch (error) {
    return command.error(
      `error: cannot read ${path}: ${error instanceof Error ? error.message : String(error)}`,
    );
  }
}

/** The encoding that the byte-order mark indicates, or `plain` if there is no mark. */
type Encoding = 'plain' | 'utf-8' | 'utf-16le' | 'utf-16be';

const BYTE_ORDER_MARKS: readonly (readonly [Exclude<Encoding, 'plain'>, readonly number[]])[] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
];

/** Minimum and maximum number of bytes examined to detect UTF-16 without a byte-order mark. */
const DETECT_BYTES_MIN = 6;
const DETECT_BYTES_MAX = 64;

/**
 * Yields the input without its byte-order mark, converting UTF-16 to UTF-8.
 *
 * @param onNotice - Called once with a message if the input has a byte-order mark.
 * @throws BellwetherError INVALID_REQUEST, before yielding any data, if the input appears to be UTF-16 but has no
 * byte-order mark.
 */
export async function* textInput(
  input: AsyncIterable<Uint8Array>,
  onNotice: (text: string) => void,
): AsyncGenerator<Uint8Array, void> {
  /** Leading bytes, buffered until the encoding is known. */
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
    if (BYTE_ORDER_MARKS.some(([, mark]) => matchPrefix(start, mark) === 'perhaps')) continue;
    const [encoding, mark] = BYTE_ORDER_MARKS.find(([, each]) => matchPrefix(start, each) === 'yes') ?? [
      'plain',
      [],
    ];
    if (encoding === 'plain') checkNoUtf16(first);
    else onNotice(encoding === 'utf-8' ? 'skipped the byte-order mark' : 'converting the input from UTF-16');
    if (encoding === 'utf-16le' || encoding === 'utf-16be') decode = decoderOf(encoding);
    isKnown = true;
    yield decode(start.subarray(mark.length));
  }
  if (!isKnown && first.length > 0) yield first;
}

function matchPrefix(bytes: Uint8Array, mark: readonly number[]): 'yes' | 'no' | 'perhaps' {
  if (!mark.slice(0, bytes.length).every((byte, index) => bytes[index] === byte)) return 'no';
  return bytes.length < mark.length ? 'perhaps' : 'yes';
}

function decoderOf(encoding: 'utf-16le' | 'utf-16be'): (chunk: Uint8Array) => Uint8Array {
  const decoder = new TextDecoder(encoding);
  return (chunk) => Buffer.from(decoder.decode(chunk, { stream: true }));
}

/**
 * Rejects input that looks like UTF-16 Latin text, where every second byte is 0. Splitting such input at newline
 * bytes would corrupt every record.
 */
function checkNoUtf16(first: Uint8Array): void {
  const bytes = first.subarray(0, Math.min(DETECT_BYTES_MAX, first.length - (first.length % 2)));
  if (bytes.length < DETECT_BYTES_MIN) return;
  const isZero = (odd: number): boolean => bytes.every((byte, index) => (index % 2 === odd) === (byte === 0));
  const encoding = isZero(1) ? 'UTF-16LE' : isZero(0) ? 'UTF-16BE' : undefined;
  if (encoding === undefined) return;
  const message = `the input appears to be ${encoding} without a byte-order mark: convert it first, for example with iconv -f ${encoding} -t UTF-8`;
  throw new BellwetherError('INVALID_REQUEST', message, { metadata: { field: 'stdin', encoding } });
}
