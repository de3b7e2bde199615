/**
 * Splits the input into lines, and enforces a size limit and valid UTF-8. For an oversized line, only the envelope
 * fields needed for an error reply are retained.
 */
import { EnvelopeScanner } from './envelope-scanner.js';

/** Maximum size of an input line in bytes, excluding the line feed. */
export const LINE_SIZE_MAX_BYTES = 1024 * 1024;

const UTF16_MARKS = [
  [0xff, 0xfe],
  [0xfe, 0xff],
] as const;
const UTF16 = 'the input is UTF-16, but messages must be UTF-8';

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/**
 * One input line. A frame is a text line, the envelope fields of an oversized line, a blank line, or a decoding
 * error.
 */
export type Frame =
  | { readonly kind: 'line'; readonly text: string }
  | { readonly kind: 'too_long'; readonly envelope: string }
  | { readonly kind: 'blank' }
  | { readonly kind: 'unusable'; readonly reason: string };

/**
 * Splits chunks of bytes into lines that end with LF or CRLF. The last line does not need a terminator. Buffers at
 * most `LINE_SIZE_MAX_BYTES` of an incomplete line.
 */
export class LineSplitter {
  readonly #decoder = new TextDecoder('utf-8', { fatal: true });
  #parts: Uint8Array[] = [];
  #sizeBytes = 0;
  /** Scanner for the current line. Set only if the line exceeds the size limit. */
  #skipped: EnvelopeScanner | undefined;

  /** Consumes `chunk` and yields each complete line. */
  *push(chunk: Uint8Array): Generator<Frame> {
    let start = 0;
    while (start < chunk.length) {
      const end = chunk.indexOf(LINE_FEED, start);
      this.#add(chunk.subarray(start, end === -1 ? chunk.length : end));
      if (end === -1) return;
      yield* this.#finish();
      start = end + 1;
    }
  }

  /** Yields the last line if the input ended without a line terminator. */
  *end(): Generator<Frame> {
    if (this.#sizeBytes > 0 || this.#skipped !== undefined) yield* this.#finish();
  }

  #add(part: Uint8Array): void {
    if (this.#skipped !== undefined) {
      this.#skipped.push(part);
      return;
    }
    if (part.length === 0) return;
    this.#parts.push(part);
    this.#sizeBytes += part.length;
    if (this.#sizeBytes <= LINE_SIZE_MAX_BYTES) return;
    this.#skipped = new EnvelopeScanner();
    for (const each of this.#parts) this.#skipped.push(each);
    this.#clear();
  }

  *#finish(): Generator<Frame> {
    const parts = this.#parts;
    const skipped = this.#skipped;
    this.#skipped = undefined;
    this.#clear();
    if (skipped === undefined) yield this.#decode(Buffer.concat(parts));
    else yield { kind: 'too_long', envelope: skipped.envelope() };
  }

  #decode(bytes: Uint8Array): Frame {
    const line = bytes.at(-1) === CARRIAGE_RETURN ? bytes.subarray(0, -1) : bytes;
    let text: string;
    try {
      text = this.#decoder.decode(line);
    } catch {
      const isMarked = UTF16_MARKS.some((mark) => line[0] === mark[0] && line[1] === mark[1]);
      return {
        kind: 'unusable',
        reason: isMarked ? UTF16 : `a line of ${line.length} bytes is not valid UTF-8`,
      };
    }
    if (text.includes('\0')) return { kind: 'unusable', reason: UTF16 };
    if (text.trim() === '') return { kind: 'blank' };
    return { kind: 'line', text };
  }

  #clear(): void {
    this.#parts = [];
    this.#sizeBytes = 0;
  }
}

/**
 * Yields the lines of a stream. Applies backpressure by reading input only when the caller requests the next line.
 * Throws if the stream fails.
 */
export async function* readFrames(input: AsyncIterable<Uint8Array | string>): AsyncGenerator<Frame> {
  const splitter = new LineSplitter();
  for await (const chunk of input) {
    yield* splitter.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk);
  }
  yield* splitter.end();
}
