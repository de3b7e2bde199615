/** Writes the messages of one gRPC call as HTTP/2 DATA frames, subject to the receiver's flow-control windows. */

import type { Socket } from 'node:net';
import {
  FLAG,
  FRAME,
  FRAME_BYTES_DEFAULT,
  FRAME_BYTES_MAX,
  frameHeader,
  MESSAGE_PREFIX_BYTES,
  SETTING,
  SETTING_BYTES,
  STREAM,
  WINDOW_BYTES_DEFAULT,
  WINDOW_BYTES_MAX,
} from './frames.js';

/**
 * Maximum total size of buffers to concatenate before a socket write. Up to this size, copying is cheaper than a
 * vectored write (writev).
 */
const JOINED_BYTES_MAX = 4_000;

export class MessageWriter {
  readonly #socket: Socket;
  /** Buffers that are blocked by flow control. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #frameBytesMax = FRAME_BYTES_DEFAULT;
  #initialWindowBytes = WINDOW_BYTES_DEFAULT;
  #callWindowBytes = WINDOW_BYTES_DEFAULT;
  #connectionWindowBytes = WINDOW_BYTES_DEFAULT;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** Number of bytes that have not yet been passed to the kernel. */
  get bufferedBytes(): number {
    return this.#waitingBytes + this.#socket.writableLength;
  }

  /** Sends one message of `sizeBytes` bytes. The buffers must not be modified afterwards. */
  write(pieces: readonly Uint8Array[], sizeBytes: number): void {
    const prefix = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES);
    this.#waiting.push(prefix);
    for (const piece of pieces) this.#waiting.push(piece);
    prefix[0] = 0;
    prefix.writeUInt32BE(sizeBytes, 1);
    this.#waitingBytes += MESSAGE_PREFIX_BYTES + sizeBytes;
    this.#flush();
  }

  /**
   * Applies the payload of a SETTINGS frame.
   *
   * @throws RangeError if the payload is malformed
   */
  applySettings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += SETTING_BYTES) {
      const id = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      if (id === SETTING.INITIAL_WINDOW_SIZE) {
        this.#callWindowBytes += value - this.#initialWindowBytes;
        this.#initialWindowBytes = value;
      } else if (id === SETTING.MAX_FRAME_SIZE) {
        if (value < FRAME_BYTES_DEFAULT || value > FRAME_BYTES_MAX)
          throw new RangeError('invalid HTTP/2 maximum frame size');
        this.#frameBytesMax = value;
      }
    }
    this.#flush();
  }

  /**
   * Applies the payload of a WINDOW_UPDATE frame.
   *
   * @throws RangeError if the payload is malformed
   */
  applyWindowUpdate(stream: number, payload: Buffer): void {
    const bytes = payload.readUInt32BE(0) & WINDOW_BYTES_MAX;
    if (stream === STREAM.CALL) this.#callWindowBytes += bytes;
    else this.#connectionWindowBytes += bytes;
    this.#flush();
  }

  #flush(): void {
    const sizeBytes = Math.min(this.#waitingBytes, this.#callWindowBytes, this.#connectionWindowBytes);
    if (sizeBytes <= 0) return;
    this.#waitingBytes -= sizeBytes;
    this.#callWindowBytes -= sizeBytes;
    this.#connectionWindowBytes -= sizeBytes;
    const pieces = this.#takeFrames(sizeBytes);
    if (sizeBytes <= JOINED_BYTES_MAX) {
      this.#socket.write(Buffer.concat(pieces));
      return;
    }
    this.#socket.cork();
    for (const piece of pieces) this.#socket.write(piece);
    this.#socket.uncork();
  }

  /**
   * Removes `sizeBytes` bytes from the front of the queue and returns them as DATA frames, including the frame
   * headers.
   */
  #takeFrames(sizeBytes: number): Uint8Array[] {
    const waiting = this.#waiting;
    const pieces: Uint8Array[] = [];
    let taken = 0;
    for (let left = sizeBytes; left > 0; left -= this.#frameBytesMax) {
      let frameBytesLeft = Math.min(left, this.#frameBytesMax);
      pieces.push(frameHeader(FRAME.DATA, FLAG.NONE, STREAM.CALL, frameBytesLeft));
      for (let piece = waiting[taken]; piece !== undefined && frameBytesLeft > 0; piece = waiting[taken]) {
        const fits = piece.length <= frameBytesLeft;
        pieces.push(fits ? piece : piece.subarray(0, frameBytesLeft));
        if (fits) taken += 1;
        else waiting[taken] = piece.subarray(frameBytesLeft);
        frameBytesLeft -= piece.length;
      }
    }
    waiting.splice(0, taken);
    return pieces;
  }
}
