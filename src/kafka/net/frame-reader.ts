/** Cuts what a connection brings into frames: four bytes of size, then a message. */

import { MalformedMessageError } from '../protocol/wire.js';

const SIZE_BYTES = 4;
/** Key, version and correlation id: no request is shorter. */
const MESSAGE_BYTES_MIN = 8;
/** As in Kafka. A TLS hello, or a line of HTTP, reads as a size beyond it. */
const MESSAGE_BYTES_MAX = 104_857_600;

/** Whole frames share a buffer until it has this many bytes. */
const RUN_BYTES = 16_384;
/** A frame gets room for this many times what has come of it: to announce a large one costs the broker nothing. */
const ROOM_FACTOR = 8;

const NO_BYTES = Buffer.alloc(0);

export class FrameReader {
  /** Each has one whole frame or more. */
  readonly #runs: Buffer[] = [];
  /** Room for the frame that has come in part. */
  #part = NO_BYTES;
  #partBytes = 0;
  /** Bytes that were taken and not dropped yet. */
  heldBytes = 0;

  /** Copies the chunk. @throws MalformedMessageError */
  take(chunk: Buffer): void {
    this.heldBytes += chunk.length;
    for (let at = 0; at < chunk.length;) {
      const end = this.#partBytes === 0 ? endOfRun(chunk, at) : at;
      if (end === at) at += this.#takePart(chunk, at);
      else {
        this.#runs.push(Buffer.from(chunk.subarray(at, end)));
        at = end;
      }
    }
  }

  /** The first whole message, which stays; undefined while there is none. */
  get first(): Buffer | undefined {
    const run = this.#runs[0];
    return run?.subarray(SIZE_BYTES, frameBytes(run, 0));
  }

  /** Drops the first message. */
  shift(): void {
    const run = this.#runs[0];
    if (run === undefined) return;
    const size = frameBytes(run, 0);
    this.heldBytes -= size;
    if (run.length > size) this.#runs[0] = run.subarray(size);
    else this.#runs.shift();
  }

  /** @returns Bytes taken */
  #takePart(chunk: Buffer, at: number): number {
    const wanted = this.#partBytes < SIZE_BYTES ? SIZE_BYTES : frameBytes(this.#part, 0);
    const filled = Math.min(wanted, this.#partBytes + chunk.length - at);
    if (filled > this.#part.length) {
      const room = Buffer.allocUnsafe(Math.min(wanted, ROOM_FACTOR * filled));
      this.#part.copy(room, 0, 0, this.#partBytes);
      this.#part = room;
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

/** Byte behind the whole frames from `start` on that share a buffer. */
function endOfRun(chunk: Buffer, start: number): number {
  let end = start;
  while (end - start < RUN_BYTES && end + SIZE_BYTES <= chunk.length) {
    const next = end + frameBytes(chunk, end);
    if (next > chunk.length) break;
    end = next;
  }
  return end;
}

/** Of the frame that begins at `at`, with its size. @throws MalformedMessageError */
function frameBytes(bytes: Buffer, at: number): number {
  const size = bytes.readInt32BE(at);
  if (size < MESSAGE_BYTES_MIN || size > MESSAGE_BYTES_MAX) {
    throw new MalformedMessageError(`a message of ${String(size)} bytes`);
  }
  return SIZE_BYTES + size;
}
