/**
 * Either end of a bidirectional gRPC call that has a socket to itself, without grpc-js and node:http2 (ADR 24). A message
 * leaves in the call of `send`. The call ends with its connection, and has no status.
 */

import type { Socket } from 'node:net';
import { lendChunks } from '../../net/socket-reads.js';
import { FLAG, FRAME, frame, MESSAGE_PREFIX_BYTES, STREAM, windowUpdate } from './frames.js';
import { type Frame, MessageReader } from './message-reader.js';
import { MessageWriter } from './message-writer.js';

/** Both ends ping, so an end that has stopped reading is still heard. */
const PING_MS = 1_000;
/** The connection counts as lost after this many pings without a byte from the other end. */
const SILENT_PINGS_MAX = 3;
/** Received bytes for which the other end gets its windows back at a time. */
const WINDOW_STEP_BYTES = 16 * 1024 * 1024;

const PING = frame(FRAME.PING, FLAG.NONE, STREAM.CONNECTION, Buffer.alloc(8));

export interface DirectStreamOptions<In, Out> {
  /** A message in pieces, which must not change afterwards. */
  readonly encode: (message: Out) => readonly Uint8Array[];
  readonly decode: (bytes: Buffer) => In;
  /** The stream closes when more bytes would wait to be sent. */
  readonly bufferBytesMax: number;
  /** Gets what the listener for messages has thrown; the stream is closed by then. */
  readonly onThrown?: (error: unknown) => void;
}

export class DirectStream<In, Out> {
  readonly #socket: Socket;
  readonly #options: DirectStreamOptions<In, Out>;
  readonly #writer: MessageWriter;
  #listener: (message: In) => void = () => undefined;
  #pings: NodeJS.Timeout | undefined;
  #silentPings = 0;
  #receivedBytes = 0;

  /** @param socket - This end has written its opening, and the next byte to read begins a frame. Set the listeners at once. */
  constructor(socket: Socket, options: DirectStreamOptions<In, Out>) {
    this.#socket = socket;
    this.#options = options;
    this.#writer = new MessageWriter(socket);
    const reader = new MessageReader({
      onMessage: (bytes) => this.#deliver(options.decode(bytes)),
      onFrame: (received) => this.#takeFrame(received),
    });
    socket.setNoDelay(true);
    lendChunks(socket, (chunk) => {
      // Until the first byte the dial has a deadline of its own, which may be longer.
      this.#pings ??= setInterval(() => this.#ping(), PING_MS).unref();
      this.#silentPings = 0;
      try {
        reader.take(chunk);
      } catch {
        // Malformed bytes cost their sender its stream, never this process.
        this.close();
      }
    });
    socket.once('close', () => clearInterval(this.#pings));
    socket.on('end', () => this.close());
    // Whatever it is, "close" follows.
    socket.on('error', () => undefined);
  }

  get bufferedBytes(): number {
    return this.#writer.bufferedBytes;
  }

  onMessage(listener: (message: In) => void): void {
    this.#listener = listener;
  }

  onClosed(listener: () => void): void {
    this.#socket.once('close', () => listener());
  }

  /** Does nothing once the stream is closed. */
  send(message: Out): void {
    const pieces = this.#options.encode(message);
    const sizeBytes = pieces.reduce((sum, piece) => sum + piece.length, 0);
    if (this.#hasRoomFor(MESSAGE_PREFIX_BYTES + sizeBytes)) this.#writer.write(pieces, sizeBytes);
  }

  /** Reads no further chunk until `resume`. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Drops what waits to be sent. No message is delivered afterwards. */
  close(): void {
    this.#socket.destroy();
  }

  #hasRoomFor(sizeBytes: number): boolean {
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

  /** GOAWAY needs no answer: no other call follows, and its sender ends this one. */
  #takeFrame({ type, flags, stream, sizeBytes, payload }: Frame): void {
    const isLast = (type === FRAME.DATA || type === FRAME.HEADERS) && (flags & FLAG.END_STREAM) !== 0;
    const wantsAck = (flags & FLAG.ACK) === 0;
    if (isLast || type === FRAME.RST_STREAM) this.close();
    else if (type === FRAME.DATA) this.#returnWindows(sizeBytes);
    else if (type === FRAME.WINDOW_UPDATE) this.#writer.widenWindow(stream, payload);
    else if (type === FRAME.PING && wantsAck) this.#sendFrame(frame(type, FLAG.ACK, stream, payload));
    else if (type === FRAME.SETTINGS && wantsAck) {
      // The other end enforces its old settings until it has the acknowledgement.
      this.#sendFrame(frame(type, FLAG.ACK, stream));
      this.#writer.applySettings(payload);
    }
  }

  #returnWindows(sizeBytes: number): void {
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
    if (this.#hasRoomFor(bytes.length)) this.#socket.write(bytes);
  }
}
