/** Splits a byte stream into lines and groups the lines into batches for the producer. */
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Maximum number of lines in a batch. */
export const BATCH_LINES_MAX = 5_000;

/** Maximum size of a batch in bytes. A line that exceeds this limit gets its own batch. */
export const BATCH_BYTES_MAX = 256 * 1024;

/**
 * Maximum line length in bytes: the broker's 1 MiB batch limit minus the 61-byte batch header and the record
 * overhead. A line of this length fits in a batch regardless of how it is split into key and value.
 */
export const LINE_BYTES_MAX = 1_048_500;

/** Linger time: how long a partial batch waits for more lines, in milliseconds. */
const LINGER_MS = 20;

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/**
 * Yields non-empty batches of lines, with the line endings removed. If the first line ends with CRLF, a trailing CR
 * is stripped from every line. A batch is yielded when it is full, when the input pauses, or when the input ends.
 * The generator reads one chunk ahead.
 *
 * @param isInterrupted - Called at the end of the input. If it returns true, an unterminated last line is dropped
 * as incomplete.
 * @throws BellwetherError RECORD_BATCH_TOO_LARGE if a line is longer than `LINE_BYTES_MAX`. All earlier lines are
 * yielded first.
 */
export async function* lineBatches(
  input: AsyncIterable<Uint8Array>,
  isInterrupted: () => boolean = () => false,
): AsyncGenerator<Uint8Array[], void> {
  const chunks = input[Symbol.asyncIterator]();
  const splitter = new LineSplitter();
  let batch: Uint8Array[] = [];
  let sizeBytes = 0;
  let next = nextChunk(chunks);
  for (;;) {
    const chunk = batch.length === 0 ? await next : await withTimeout(next, LINGER_MS);
    if (chunk === undefined) {
      yield batch;
      [batch, sizeBytes] = [[], 0];
      continue;
    }
    if (chunk.done !== true) next = nextChunk(chunks);
    const rest = chunk.done === true && !isInterrupted() ? splitter.end() : [];
    for (const line of chunk.done === true ? rest : splitter.lines(chunk.value)) {
      if (
        batch.length > 0 &&
        (batch.length >= BATCH_LINES_MAX || sizeBytes + line.length > BATCH_BYTES_MAX)
      ) {
        yield batch;
        [batch, sizeBytes] = [[], 0];
      }
      batch.push(line);
      sizeBytes += line.length;
    }
    if (chunk.done !== true && splitter.error === undefined) continue;
    if (batch.length > 0) yield batch;
    if (splitter.error !== undefined) throw splitter.error;
    return;
  }
}

/** Splits chunks into lines. Buffers an incomplete line until its line ending arrives. */
class LineSplitter {
  /** Set when a line exceeds the length limit. No more lines are returned after that. */
  error: BellwetherError | undefined;
  #parts: Uint8Array[] = [];
  #sizeBytes = 0;
  #lineNumber = 1;
  #endsWithReturn: boolean | undefined;

  /** Yields each line that ends in `chunk`. */
  *lines(chunk: Uint8Array): Generator<Uint8Array, void> {
    let start = 0;
    for (;;) {
      const end = chunk.indexOf(NEWLINE, start);
      this.#buffer(chunk.subarray(start, end === -1 ? chunk.length : end));
      if (end === -1 || this.error !== undefined) return;
      const line = this.#take();
      this.#endsWithReturn ??= line.at(-1) === CARRIAGE_RETURN;
      yield this.#endsWithReturn && line.at(-1) === CARRIAGE_RETURN ? line.subarray(0, -1) : line;
      start = end + 1;
    }
  }

  /** Returns the final line if the input does not end with a newline. */
  end(): Uint8Array[] {
    return this.#sizeBytes > 0 ? [this.#take()] : [];
  }

  #buffer(part: Uint8Array): void {
    this.#sizeBytes += part.length;
    if (this.#sizeBytes > LINE_BYTES_MAX) {
      const message = `line ${this.#lineNumber} of the input is longer than ${LINE_BYTES_MAX} bytes`;
      const metadata = { line: String(this.#lineNumber), size_max_bytes: String(LINE_BYTES_MAX) };
      this.error = new BellwetherError('RECORD_BATCH_TOO_LARGE', message, { metadata });
      return;
    }
    if (part.length > 0) this.#parts.push(part);
  }

  #take(): Uint8Array {
    const [only] = this.#parts;
    const line = this.#parts.length === 1 && only !== undefined ? only : Buffer.concat(this.#parts);
    this.#parts = [];
    this.#sizeBytes = 0;
    this.#lineNumber += 1;
    return line;
  }
}

/**
 * Starts reading the next chunk. Marks the promise as handled, because a read error can occur before the caller
 * awaits it.
 */
function nextChunk(chunks: AsyncIterator<Uint8Array>): Promise<IteratorResult<Uint8Array>> {
  const chunk = chunks.next();
  chunk.catch(() => undefined);
  return chunk;
}

/** Returns the result of `promise`, or undefined if it does not settle within `waitMs`. */
async function withTimeout<T>(promise: Promise<T>, waitMs: number): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(resolve, waitMs, undefined);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
