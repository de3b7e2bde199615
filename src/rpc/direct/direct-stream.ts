/**
 * The client or server side of a bidirectional gRPC call on a dedicated socket, implemented without grpc-js or
 * node:http2 (ADR 24). `send` writes to the socket synchronously. The call ends when the connection closes and has
 * no gRPC status.
 */

import type { Socket } from 'node:net';
import { readWithSharedBuffer } from '../../net/socket-reads.js';
import { FLAG, FRAME, frame, MESSAGE_PREFIX_BYTES, STREAM, windowUpdate } from './frames.js';
import { type Frame, MessageReader } from './message-reader.js';
import { MessageWriter } from './message-writer.js';

/**
 * Interval between HTTP/2 keepalive pings. Each side sends its own pings, so a side that has paused reading is
 * still detected as alive.
 */
const PING_INTERVAL_MS = 1_000;
/** Keepalive timeout, in ping intervals. The connection is considered lost if no data arrives for this long. */
const SILENT_PINGS_MAX = 3;
/** Flow control threshold. WINDOW_UPDATE frames are sent each time this many bytes have been received. */
const WINDOW_STEP_BYTES = 16 * 1024 * 1024;

const PING = frame(FRAME.PING, FLAG.NONE, STREAM.CONNECTION, Buffer.alloc(8));

export interface DirectStreamOptions<In, Out> {
  /** Encodes a message as a list of buffers. The buffers must not be modified afterwards. */
  readonly encode: (message: Out) => readonly Uint8Array[];
  readonly decode: (bytes: Buffer) => In;
  /** Maximum size of the send buffer. The stream closes if a write would exceed this limit. */
  readonly bufferBytesMax: number;
  /** Called when the message listener throws an exception. The stream is closed before this callback runs. */
  readonly onThrown?: (error: unknown) => void;
}

export class DirectStream<In, Out> {
  readonly #socket: Socket;
  readonly #options: DirectStreamOptions<In, Out>;
  readonly #writer: MessageWriter;
  #listener: (message: In) => void = () => undefined;
  #dataListener: () => void = () => undefined;
  #pings: NodeJS.Timeout | undefined;
  #silentPings = 0;
  #receivedBytes = 0;

  /**
   * Starts reading from the socket. Register the listeners synchronously after construction.
   *
   * @param socket - The connection. The opening HTTP/2 frames must already have been written, and the next unread
   * byte must be the start of a frame.
   */
  constructor(socket: Socket, options: DirectStreamOptions<In, Out>) {
    this.#socket = socket;
    this.#options = options;
    this.#writer = new MessageWriter(socket);
    const reader = new MessageReader({
      onMessage: (bytes) => this.#deliver(options.decode(bytes)),
      onFrame: (received) => this.#handleFrame(received),
    });
    socket.setNoDelay(true);
    readWithSharedBuffer(socket, (chunk) => {
      // Start keepalive pings only after the first byte arrives. Until then, the connect timeout applies. That
      // timeout may be longer than the keepalive timeout.
      this.#pings ??= setInterval(() => this.#ping(), PING_INTERVAL_MS).unref();
      this.#silentPings = 0;
      this.#dataListener();
      try {
        reader.take(chunk);
      } catch {
        // Malformed input closes the stream and must not crash the process.
        this.close();
      }
    });
    socket.once('close', () => clearInterval(this.#pings));
    socket.on('end', () => this.close());
    // Socket errors need no handling because a 'close' event always follows.
    socket.on('error', () => undefined);
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  onMessage(listener: (message: In) => void): void {
    this.#listener = listener;
  }

  /** Registers a listener for every socket read, including reads that do not complete a message. */
  onData(listener: () => void): void {
    this.#dataListener = listener;
  }

  onClosed(listener: () => void): void {
    this.#socket.once('close', () => listener());
  }

  /** Sends a message. Has no effect if the stream is closed. */
  send(message: Out): void {
    const pieces = this.#options.encode(message);
    const sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
    if (this.#checkBufferSpace(MESSAGE_PREFIX_BYTES + sizeBytes)) this.#writer.write(pieces, sizeBytes);
  }

  /** Stops reading from the socket until `resume` is called. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Closes the stream and discards unsent data. No messages are delivered afterwards. */
  close(): void {
    this.#socket.destroy();
  }

  #checkBufferSpace(sizeBytes: number): boolean {
    if (this.bufferedBytes + sizeBytes > this.#options.bufferBytesMax) this.close();
    return !this.#socket.destroyed;
  }

  #deliver(message: In): void {
    if (this.#socket.destroyed) return;
    try {
      this.#listener(message);
    } catch (error) {
      this.close();
      this.#options.onThrown?.(error);
    }
  }

  /**
   * Handles a received HTTP/2 frame. GOAWAY is ignored: the connection carries only one call, and the remote side
   * closes that call itself.
   */
  #handleFrame({ type, flags, stream, sizeBytes, payload }: Frame): void {
    const isLast = (type === FRAME.DATA || type === FRAME.HEADERS) && (flags & FLAG.END_STREAM) !== 0;
    const wantsAck = (flags & FLAG.ACK) === 0;
    if (isLast || type === FRAME.RST_STREAM) this.close();
    else if (type === FRAME.DATA) this.#replenishWindows(sizeBytes);
    else if (type === FRAME.WINDOW_UPDATE) this.#writer.applyWindowUpdate(stream, payload);
    else if (type === FRAME.PING && wantsAck) this.#sendFrame(frame(type, FLAG.ACK, stream, payload));
    else if (type === FRAME.SETTINGS && wantsAck) {
      // Acknowledge first, because the remote side enforces its old settings until it receives the acknowledgement.
      this.#sendFrame(frame(type, FLAG.ACK, stream));
      this.#writer.applySettings(payload);
    }
  }

  #replenishWindows(sizeBytes: number): void {
    this.#receivedBytes += sizeBytes;
    if (this.#receivedBytes < WINDOW_STEP_BYTES) return;
    this.#sendFrame(
      Buffer.concat(Object.values(STREAM).map((each) => windowUpdate(each, this.#receivedBytes))),
    );
    this.#receivedBytes = 0;
  }

  #ping(): void {
    if (!this.#socket.isPaused()) this.#silentPings += 1;
    if (this.#silentPings > SILENT_PINGS_MAX) this.close();
    else this.#sendFrame(PING);
  }

  #sendFrame(bytes: Buffer): void {
    if (this.#checkBufferSpace(bytes.length)) this.#socket.write(bytes);
  }
}
