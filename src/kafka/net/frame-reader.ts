/** Splits the byte stream of a connection into frames. A frame is a 4-byte size followed by a message. */

import { MalformedMessageError } from '../protocol/wire.js';

const SIZE_BYTES = 4;
/** Minimum request size: the API key, API version and correlation ID. */
const MESSAGE_BYTES_MIN = 8;
/**
 * Maximum request size, equal to Kafka's default `socket.request.max.bytes`. This limit also rejects a TLS
 * ClientHello or an HTTP request, because their first bytes decode to a larger size.
 */
const MESSAGE_BYTES_MAX = 104_857_600;

/**
 * Target size of a shared frame buffer. Consecutive complete frames are copied into one buffer until the buffer
 * reaches this size.
 */
const RUN_BYTES = 16_384;
/**
 * Maximum size of a partial frame's buffer, as a multiple of the bytes received so far. Without this limit, a
 * client could make the broker allocate memory just by declaring a large frame size.
 */
const GROWTH_FACTOR = 8;

const NO_BYTES = Buffer.alloc(0);

export class FrameReader {
  /** Buffers that each contain one or more complete frames. */
  readonly #runs: Buffer[] = [];
  /** Buffer for the partially received frame. */
  #part = NO_BYTES;
  #partBytes = 0;
  /** Number of bytes received and not yet removed by `shift`. */
  bufferedBytes = 0;

  /**
   * Copies a received chunk into the reader.
   *
   * @throws MalformedMessageError if a frame size is out of range
   */
  take(chunk: Buffer): void {
    this.bufferedBytes += chunk.length;
    for (let at = 0; at < chunk.length;) {
      const end = this.#partBytes === 0 ? endOfRun(chunk, at) : at;
      if (end === at) at += this.#takePart(chunk, at);
      else {
        this.#runs.push(Buffer.from(chunk.subarray(at, end)));
        at = end;
      }
    }
  }

  /**
   * The first complete message, or undefined if there is none. Reading this property does not remove the message.
   */
  get first(): Buffer | undefined {
    const run = this.#runs[0];
    return run?.subarray(SIZE_BYTES, frameBytes(run, 0));
  }

  /** Removes the first message. */
  shift(): void {
    const run = this.#runs[0];
    if (run === undefined) return;
    const size = frameBytes(run, 0);
    this.bufferedBytes -= size;
    if (run.length > size) this.#runs[0] = run.subarray(size);
    else this.#runs.shift();
  }

  /** Copies bytes from `chunk` into the partial frame and returns the number of bytes consumed. */
  #takePart(chunk: Buffer, at: number): number {
    const wanted = this.#partBytes < SIZE_BYTES ? SIZE_BYTES : frameBytes(this.#part, 0);
    const filled = Math.min(wanted, this.#partBytes + chunk.length - at);
    if (filled > this.#part.length) {
      // Grow in steps that end at the frame size, so that no step copies more than a fraction of the frame.
      let size = wanted;
      while (size > GROWTH_FACTOR * filled) size = Math.ceil(size / GROWTH_FACTOR);
      const grown = Buffer.allocUnsafe(size);
      this.#part.copy(grown, 0, 0, this.#partBytes);
      this.#part = grown;
    }
    const taken = chunk.copy(this.#part, this.#partBytes, at);
    this.#partBytes = filled;
    if (filled >= SIZE_BYTES && filled === frameBytes(this.#part, 0)) {
      this.#runs.push(this.#part);
      this.#part = NO_BYTES;
      this.#partBytes = 0;
    }
    return taken;
  }
}

/**
 * Finds the consecutive complete frames at `start` that will share one buffer. Returns the position after the last
 * of those frames.
 */
function endOfRun(chunk: Buffer, start: number): number {
  let end = start;
  while (end - start < RUN_BYTES && end + SIZE_BYTES <= chunk.length) {
    const next = end + frameBytes(chunk, end);
    if (next > chunk.length) break;
    end = next;
  }
  return end;
}

/**
 * Returns the length of the frame that starts at `at`, including its size prefix.
 *
 * @throws MalformedMessageError if the size is out of range
 */
function frameBytes(bytes: Buffer, at: number): number {
  const size = bytes.readInt32BE(at);
  if (size < MESSAGE_BYTES_MIN || size > MESSAGE_BYTES_MAX) {
    throw new MalformedMessageError(`invalid message size of ${String(size)} bytes`);
  }
  return SIZE_BYTES + size;
}
