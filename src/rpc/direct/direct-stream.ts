/**
 * The client or server side of a bidirectional gRPC call on a dedicated socket, implemented without grpc-js or
 * node:http2 (ADR 24). `send` writes to the socket synchronously. The call ends when the connection closes and has
 * no gRPC status.
 */

import type { Socket } from 'node:net';
import { readWithSharedBuffer } from '../../net/socket-reads.js';
import { PEER_MESSAGE_BYTES_MAX } from '../../wire/channel-options.js';
import { FLAG, FRAME, frame, MESSAGE_PREFIX_BYTES, STREAM, windowUpdate } from './frames.js';
import { Keepalive } from './keepalive.js';
import { MessagePacer, type PacerOptions } from './message-pacer.js';
import { type Frame, MessageReader } from './message-reader.js';
import { MessageWriter } from './message-writer.js';
import { HANDSHAKE_BYTES_MAX, type RequestHolder, type RequestMemory } from './request-memory.js';

/** Flow control threshold. WINDOW_UPDATE frames are sent each time this many bytes have been received. */
const WINDOW_STEP_BYTES = 16 * 1024 * 1024;

const PING = frame(FRAME.PING, FLAG.NONE, STREAM.CONNECTION, Buffer.alloc(8));

export interface DirectStreamOptions<In, Out> {
  /** Encodes a message as a list of buffers. The buffers must not be modified afterwards. */
  readonly encode: (message: Out) => readonly Uint8Array[];
  readonly decode: PacerOptions<In>['decode'];
  /** Maximum size of the send buffer. The stream closes if a write would exceed this limit. */
  readonly bufferBytesMax: number;
  /** Returns whether silence in the last keepalive interval indicates a broken connection. Defaults to true. */
  readonly countsSilence?: (() => boolean) | undefined;
  /** Limits for the server side. Until the peer is admitted, it may send only a handshake message. */
  readonly inbound?: { readonly memory: RequestMemory; readonly isAdmitted: () => boolean } | undefined;
  /** Called when the message listener throws an exception. The stream is closed before this callback runs. */
  readonly onThrown?: (error: unknown) => void;
}

export class DirectStream<In, Out> implements RequestHolder {
  readonly #socket: Socket;
  readonly #options: DirectStreamOptions<In, Out>;
  readonly #writer: MessageWriter;
  readonly #reader: MessageReader;
  readonly #pacer: MessagePacer<In>;
  readonly #keepalive: Keepalive;
  #listener: (message: In) => void = () => undefined;
  #dataListener: () => void = () => undefined;
  #unadmittedBytes = 0;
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
    this.#pacer = new MessagePacer({
      decode: options.decode,
      deliver: (message) => this.#deliver(message),
      onMalformed: () => this.close(),
      source: socket,
    });
    this.#reader = new MessageReader({
      messageBytesMax: () => (this.isAdmitted ? PEER_MESSAGE_BYTES_MAX : HANDSHAKE_BYTES_MAX),
      onMessage: (bytes) => {
        options.inbound?.memory.release(this);
        this.#pacer.push(bytes);
      },
      onFrame: (received) => this.#handleFrame(received),
    });
    this.#keepalive = new Keepalive({
      countsSilence: () => (options.countsSilence?.() ?? true) && !socket.isPaused(),
      // Each side sends its own pings, so a side that has paused reading is still detected as alive.
      ping: () => this.#sendFrame(PING),
      expired: () => this.close(),
    });
    socket.setNoDelay(true);
    readWithSharedBuffer(socket, (chunk) => this.#read(chunk));
    socket.once('close', () => {
      this.#keepalive.stop();
      this.#pacer.close();
      options.inbound?.memory.release(this);
    });
    socket.on('end', () => this.close());
    // Socket errors need no handling because a 'close' event always follows.
    socket.on('error', () => undefined);
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  get isAdmitted(): boolean {
    return this.#options.inbound?.isAdmitted() ?? true;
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

  /** Stops delivering messages and reading from the socket until `resume` is called. */
  pause(): void {
    this.#pacer.pause();
  }

  resume(): void {
    this.#pacer.resume();
  }

  /** Closes the stream and discards unsent data. No messages are delivered afterwards. */
  close(): void {
    this.#pacer.close();
    this.#socket.destroy();
  }

  abort(): void {
    this.close();
  }

  #read(chunk: Buffer): void {
    this.#keepalive.received();
    this.#dataListener();
    try {
      this.#reader.take(chunk);
    } catch {
      // Malformed input closes the stream and must not crash the process.
      this.close();
    }
    // Control frames count too, because each ping adds a response to the send buffer.
    if (!this.isAdmitted) this.#unadmittedBytes += chunk.length;
    if (this.#unadmittedBytes > 2 * HANDSHAKE_BYTES_MAX) this.close();
    const heldBytes = this.#socket.destroyed ? 0 : this.#reader.allocatedBytes + this.#pacer.queuedBytes;
    this.#options.inbound?.memory.update(this, heldBytes);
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

  #sendFrame(bytes: Buffer): void {
    if (this.#checkBufferSpace(bytes.length)) this.#socket.write(bytes);
  }
}
