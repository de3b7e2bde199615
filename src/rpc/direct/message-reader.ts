/**
 * Extracts the messages of one gRPC call from HTTP/2 frames. Each byte is copied once, and input chunks are not
 * retained.
 */

import { PEER_MESSAGE_BYTES_MAX } from '../../wire/channel-options.js';
import { FLAG, FRAME, FRAME_HEADER_BYTES, MESSAGE_PREFIX_BYTES, STREAM } from './frames.js';

/** Maximum size of a non-DATA frame. For comparison, gRPC trailers with error details take a few KiB. */
const CONTROL_BYTES_MAX = 65_536;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly sizeBytes: number;
  /** Frame payload. Empty for DATA frames. */
  readonly payload: Buffer;
}

export interface ReaderEvents {
  /** Returns the size limit for the next message. Defaults to the maximum size of an inter-broker message. */
  messageBytesMax?(): number;
  onMessage(message: Buffer): void;
  /** Called when a frame is complete. `onMessage` is called first for each message that ends in the frame. */
  onFrame(frame: Frame): void;
}

const NO_BYTES = Buffer.alloc(0);

export class MessageReader {
  readonly #events: ReaderEvents;
  readonly #header = new FixedBuffer(FRAME_HEADER_BYTES);
  readonly #prefix = new FixedBuffer(MESSAGE_PREFIX_BYTES);
  #frame: Frame | undefined;
  /**
   * Number of bytes still to be received for the current frame. `#paddingBytes` is the length of the frame's
   * trailing padding.
   */
  #leftBytes = 0;
  #paddingBytes = 0;
  #message: FixedBuffer | undefined;

  constructor(events: ReaderEvents) {
    this.#events = events;
  }

  /** Number of bytes allocated for the message and the frame that are being received. */
  get allocatedBytes(): number {
    return (this.#message?.sizeBytes ?? 0) + (this.#frame?.payload.length ?? 0);
  }

  /**
   * Parses a received chunk.
   *
   * @throws RangeError if the bytes violate the protocol or exceed a size limit
   */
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
    if (stream > STREAM.CALL || (isData && stream !== STREAM.CALL))
      throw new RangeError('unexpected HTTP/2 stream ID');
    if (!isData && sizeBytes > CONTROL_BYTES_MAX) throw new RangeError('HTTP/2 frame is too large');
    this.#leftBytes = sizeBytes;
    this.#paddingBytes = 0;
    const payload = isData ? NO_BYTES : Buffer.allocUnsafe(sizeBytes);
    return { type, flags: header.readUInt8(4), stream, sizeBytes, payload };
  }

  /** Consumes frame payload from `chunk` and returns the number of bytes consumed, which is at least one. */
  #takePayload({ type, flags, sizeBytes, payload }: Frame, chunk: Buffer, at: number): number {
    if (type !== FRAME.DATA) return chunk.copy(payload, sizeBytes - this.#leftBytes, at);
    if ((flags & FLAG.PADDED) !== 0 && this.#leftBytes === sizeBytes) {
      this.#paddingBytes = chunk.readUInt8(at);
      if (this.#paddingBytes >= sizeBytes) throw new RangeError('padding is longer than the HTTP/2 frame');
      return 1;
    }
    const dataBytes = this.#leftBytes - this.#paddingBytes;
    if (dataBytes <= 0) return Math.min(this.#leftBytes, chunk.length - at);
    const taken = (this.#message ?? this.#prefix).take(chunk, at, Math.min(at + dataBytes, chunk.length));
    if (this.#prefix.isFull)
      this.#message = messageAfter(this.#prefix.rewind(), this.#events.messageBytesMax?.());
    if (this.#message?.isFull === true) {
      this.#events.onMessage(this.#message.rewind());
      this.#message = undefined;
    }
    return taken;
  }
}

function messageAfter(prefix: Buffer, bytesMax = PEER_MESSAGE_BYTES_MAX): FixedBuffer {
  if (prefix[0] !== 0) throw new RangeError('compressed gRPC messages are not supported');
  const sizeBytes = prefix.readUInt32BE(1);
  if (sizeBytes > bytesMax) throw new RangeError('gRPC message is too large');
  return new FixedBuffer(sizeBytes);
}

/**
 * Minimum number of bytes to copy with `Buffer.copy`. For fewer bytes, a JavaScript loop is faster than the native
 * call.
 */
const NATIVE_COPY_BYTES_MIN = 64;

/** A fixed-size buffer that is filled incrementally from received chunks. */
class FixedBuffer {
  readonly #bytes: Buffer;
  #filled = 0;

  constructor(sizeBytes: number) {
    this.#bytes = Buffer.allocUnsafe(sizeBytes);
  }

  get sizeBytes(): number {
    return this.#bytes.length;
  }

  get isFull(): boolean {
    return this.#filled === this.#bytes.length;
  }

  /** Copies bytes from `chunk` and returns the number of bytes copied. */
  take(chunk: Buffer, start: number, end: number): number {
    const count = Math.min(end - start, this.#bytes.length - this.#filled);
    if (count >= NATIVE_COPY_BYTES_MIN) chunk.copy(this.#bytes, this.#filled, start, start + count);
    else for (let i = 0; i < count; i++) this.#bytes[this.#filled + i] = chunk[start + i] ?? 0;
    this.#filled += count;
    return count;
  }

  /** Resets the buffer and returns its contents. The next call to `take` overwrites the returned bytes. */
  rewind(): Buffer {
    this.#filled = 0;
    return this.#bytes;
  }
}
