/**
 * Limits the memory used by partially received requests. grpc-js buffers each partial request, up to the maximum
 * message size, for as long as the connection stays open.
 *
 * This module tracks the gRPC framing (a flag, a 4-byte length and the message) of each stream. A stream is reset
 * if its message stalls. While the total buffered size exceeds the limit, the stream with the oldest partial
 * message is also reset.
 */

import { constants, type ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { MESSAGE_PREFIX_BYTES } from './direct/frames.js';
import { http2ServersOf } from './receive-window.js';

export interface PartialRequestLimits {
  /** Maximum total size of all partially received messages, in bytes. */
  readonly bytesMax: number;
  /**
   * Idle timeout for a partially received message, in milliseconds. The stream is reset if no more bytes arrive
   * within this time.
   */
  readonly stallMsMax: number;
}

/** Tracks how much of a stream's current message has been received. */
class PartialMessage {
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

/** Tracks the streams that have a partial message, oldest first, and the total size of those messages. */
class PartialRequestTracker {
  readonly #limits: PartialRequestLimits;
  readonly #partials = new Set<PartialMessage>();
  #bytes = 0;
  #willSweep = false;

  constructor(limits: PartialRequestLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Tracks the data received on a stream. This 'data' listener is added after the grpc-js listener, and grpc-js
   * still controls pausing and resuming.
   */
  track(stream: ServerHttp2Stream): void {
    const partial = new PartialMessage(stream);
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
      this.#untrack(partial);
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

  #end(partial: PartialMessage): void {
    this.#untrack(partial);
    // Defer the reset, because Node is still reading from the HTTP/2 session during the 'data' event.
    setImmediate(() => {
      partial.stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    });
  }

  #untrack(partial: PartialMessage): void {
    this.#partials.delete(partial);
    this.#bytes -= partial.bytes;
    partial.bytes = 0;
  }
}

/**
 * Enforces the limits on partially received requests for a listening server. Returns a warning message if the
 * grpc-js internals have changed.
 */
export function limitPartialRequests(server: Server, limits: PartialRequestLimits): string | undefined {
  const http2Servers = http2ServersOf(server);
  if (http2Servers === undefined)
    return 'cannot access the HTTP/2 servers of this grpc-js version, so the memory limit for partially received requests is disabled';
  const tracker = new PartialRequestTracker(limits);
  for (const http2Server of http2Servers) {
    http2Server.on('stream', (stream: ServerHttp2Stream) => {
      tracker.track(stream);
    });
  }
  return undefined;
}
