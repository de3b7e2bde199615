/**
 * Bounds the memory of requests that clients have begun to send and not ended. grpc-js keeps what has come of each, up
 * to the largest message, for as long as its connection stands.
 *
 * Follows the frames of gRPC (a flag, four bytes of length, the message) in what each stream brings. A stream whose
 * message does not go on is ended, and, while all of them together hold too much, the one that began first.
 */

import { constants, type ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { MESSAGE_PREFIX_BYTES } from './direct/frames.js';
import { http2ServersOf } from './receive-window.js';

export interface HalfSentLimits {
  /** Bytes of all messages that are not complete. */
  readonly bytesMax: number;
  /** Longest time without another byte of a message that was begun, in milliseconds. */
  readonly stallMsMax: number;
}

/** What has come of the message that a stream is at. */
class Partial {
  readonly stream: ServerHttp2Stream;
  bytes = 0;
  lastMs = 0;
  readonly #header = Buffer.alloc(MESSAGE_PREFIX_BYTES);
  #sizeBytes = MESSAGE_PREFIX_BYTES;

  constructor(stream: ServerHttp2Stream) {
    this.stream = stream;
  }

  take(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.bytes < MESSAGE_PREFIX_BYTES) {
        const count = chunk.copy(this.#header, this.bytes, at, at + MESSAGE_PREFIX_BYTES - this.bytes);
        this.bytes += count;
        at += count;
        if (this.bytes < MESSAGE_PREFIX_BYTES) return;
        this.#sizeBytes = MESSAGE_PREFIX_BYTES + this.#header.readUInt32BE(1);
      }
      const count = Math.min(chunk.length - at, this.#sizeBytes - this.bytes);
      this.bytes += count;
      at += count;
      if (this.bytes === this.#sizeBytes) this.bytes = 0;
    }
  }
}

/** Bytes of incomplete messages, and the calls that hold them, the earliest first. */
class HalfSent {
  readonly #limits: HalfSentLimits;
  readonly #partials = new Set<Partial>();
  #bytes = 0;
  #willSweep = false;

  constructor(limits: HalfSentLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Follows what a stream brings. Listens behind grpc-js, which says when it flows. */
  follow(stream: ServerHttp2Stream): void {
    const partial = new Partial(stream);
    stream.on('data', (chunk: Buffer) => {
      const before = partial.bytes;
      partial.take(chunk);
      if (before === 0 && partial.bytes === 0) return;
      this.#bytes += partial.bytes - before;
      partial.lastMs = performance.now();
      if (partial.bytes === 0) this.#partials.delete(partial);
      else this.#partials.add(partial);
      this.#check();
    });
    stream.once('close', () => {
      this.#forget(partial);
    });
  }

  #check(): void {
    while (this.#bytes > this.#limits.bytesMax) {
      const [first] = this.#partials;
      if (first === undefined) return;
      this.#end(first);
    }
    if (this.#partials.size === 0 || this.#willSweep) return;
    this.#willSweep = true;
    setTimeout(() => {
      this.#willSweep = false;
      const sinceMs = performance.now() - this.#limits.stallMsMax;
      for (const partial of this.#partials) if (partial.lastMs <= sinceMs) this.#end(partial);
      this.#check();
    }, this.#limits.stallMsMax / 2).unref();
  }

  #end(partial: Partial): void {
    this.#forget(partial);
    // Not from within the event that brought its data: Node is still reading from the session.
    setImmediate(() => {
      partial.stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    });
  }

  #forget(partial: Partial): void {
    this.#partials.delete(partial);
    this.#bytes -= partial.bytes;
    partial.bytes = 0;
  }
}

/** Bounds what clients of a server that listens have half sent. @returns A warning, when grpc-js has moved its fields. */
export function boundHalfSent(server: Server, limits: HalfSentLimits): string | undefined {
  const http2Servers = http2ServersOf(server);
  if (http2Servers === undefined)
    return 'grpc-js has moved its servers: requests that are half sent have no bound';
  const halfSent = new HalfSent(limits);
  for (const http2Server of http2Servers) {
    http2Server.on('stream', (stream: ServerHttp2Stream) => {
      halfSent.follow(stream);
    });
  }
  return undefined;
}
