/** Takes the messages of one gRPC call out of HTTP/2 frames. Each byte is copied once, and no chunk is kept. */

import { PEER_MESSAGE_BYTES_MAX } from '../../wire/channel-options.js';
import { FLAG, FRAME, FRAME_HEADER_BYTES, MESSAGE_PREFIX_BYTES, STREAM } from './frames.js';

/** Largest frame that is not DATA. Trailers with an error have a few KiB. */
const CONTROL_BYTES_MAX = 65_536;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly sizeBytes: number;
  /** Empty for DATA. */
  readonly payload: Buffer;
}

export interface ReaderEvents {
  onMessage(message: Buffer): void;
  /** A frame has ended, after the messages that end in it. */
  onFrame(frame: Frame): void;
}

const NO_BYTES = Buffer.alloc(0);

export class MessageReader {
  readonly #events: ReaderEvents;
  readonly #header = new Filling(FRAME_HEADER_BYTES);
  readonly #prefix = new Filling(MESSAGE_PREFIX_BYTES);
  #frame: Frame | undefined;
  /** Bytes of the frame that have not come yet, and how many at its end are padding. */
  #leftBytes = 0;
  #paddingBytes = 0;
  #message: Filling | undefined;

  constructor(events: ReaderEvents) {
    this.#events = events;
  }

  /** @throws RangeError for bytes that break the protocol or a bound */
  take(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#frame === undefined) {
        at += this.#header.take(chunk, at, chunk.length);
        if (!this.#header.isFull) return;
        this.#frame = this.#beginFrame(this.#header.rewind());
      } else {
        const taken = this.#takePayload(this.#frame, chunk, at);
        at += taken;
        this.#leftBytes -= taken;
      }
      if (this.#leftBytes > 0) continue;
      this.#events.onFrame(this.#frame);
      this.#frame = undefined;
    }
  }

  #beginFrame(header: Buffer): Frame {
    const sizeBytes = header.readUIntBE(0, 3);
    const type = header.readUInt8(3);
    const stream = header.readUInt32BE(5) & 0x7fffffff;
    const isData = type === FRAME.DATA;
    if (stream > STREAM.CALL || (isData && stream !== STREAM.CALL)) throw new RangeError('another stream');
    if (!isData && sizeBytes > CONTROL_BYTES_MAX) throw new RangeError('a frame is too large');
    this.#leftBytes = sizeBytes;
    this.#paddingBytes = 0;
    const payload = isData ? NO_BYTES : Buffer.allocUnsafe(sizeBytes);
    return { type, flags: header.readUInt8(4), stream, sizeBytes, payload };
  }

  /** @returns Bytes taken, one at least */
  #takePayload({ type, flags, sizeBytes, payload }: Frame, chunk: Buffer, at: number): number {
    if (type !== FRAME.DATA) return chunk.copy(payload, sizeBytes - this.#leftBytes, at);
    if ((flags & FLAG.PADDED) !== 0 && this.#leftBytes === sizeBytes) {
      this.#paddingBytes = chunk.readUInt8(at);
      if (this.#paddingBytes >= sizeBytes) throw new RangeError('padding is longer than its frame');
      return 1;
    }
    const dataBytes = this.#leftBytes - this.#paddingBytes;
    if (dataBytes <= 0) return Math.min(this.#leftBytes, chunk.length - at);
    const taken = (this.#message ?? this.#prefix).take(chunk, at, Math.min(at + dataBytes, chunk.length));
    if (this.#prefix.isFull) this.#message = messageAfter(this.#prefix.rewind());
    if (this.#message?.isFull === true) {
      this.#events.onMessage(this.#message.rewind());
      this.#message = undefined;
    }
    return taken;
  }
}

function messageAfter(prefix: Buffer): Filling {
  if (prefix[0] !== 0) throw new RangeError('a message is compressed');
  const sizeBytes = prefix.readUInt32BE(1);
  if (sizeBytes > PEER_MESSAGE_BYTES_MAX) throw new RangeError('a message is too large');
  return new Filling(sizeBytes);
}

/** A loop copies fewer bytes than these sooner than a call into Node does. */
const NATIVE_COPY_BYTES_MIN = 64;

/** A known number of bytes that come in pieces. */
class Filling {
  readonly #bytes: Buffer;
  #filled = 0;

  constructor(sizeBytes: number) {
    this.#bytes = Buffer.allocUnsafe(sizeBytes);
  }

  get isFull(): boolean {
    return this.#filled === this.#bytes.length;
  }

  /** @returns Bytes taken */
  take(chunk: Buffer, start: number, end: number): number {
    const count = Math.min(end - start, this.#bytes.length - this.#filled);
    if (count >= NATIVE_COPY_BYTES_MIN) chunk.copy(this.#bytes, this.#filled, start, start + count);
    else for (let i = 0; i < count; i++) this.#bytes[this.#filled + i] = chunk[start + i] ?? 0;
    this.#filled += count;
    return count;
  }

  /** @returns The bytes, which the next `take` writes over */
  rewind(): Buffer {
    this.#filled = 0;
    return this.#bytes;
  }
}
