/**
 * Limits the memory used by responses that clients have not read. Unread responses stay in broker memory for as
 * long as the connection is open. When the total size exceeds the limit, the streams of stalled clients are reset.
 */

import { constants, type ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { http2ServersOf } from './receive-window.js';

/** Interval between checks of the send buffers. */
const CHECK_INTERVAL_MS = 1_000;

export interface UnreadResponseLimits {
  /** Maximum total size of unread responses across all clients. Above this limit, stalled streams are reset. */
  readonly bytesMax: number;
  /** Stall timeout, in milliseconds. A client that reads nothing for this long is considered stalled. */
  readonly stallMsMax: number;
}

/** The number of unread bytes on a stream at the last check, and the time when that number last changed. */
interface Backlog {
  readonly bytes: number;
  readonly sinceMs: number;
}

class UnreadResponseTracker {
  readonly #limits: UnreadResponseLimits;
  readonly #streams = new Map<ServerHttp2Stream, Backlog>();
  #isScheduled = false;

  constructor(limits: UnreadResponseLimits) {
    this.#limits = limits;
  }

  track(stream: ServerHttp2Stream): void {
    this.#streams.set(stream, { bytes: 0, sinceMs: 0 });
    stream.once('close', () => {
      this.#streams.delete(stream);
    });
    this.#scheduleCheck();
  }

  #scheduleCheck(): void {
    if (this.#isScheduled || this.#streams.size === 0) return;
    this.#isScheduled = true;
    setTimeout(() => {
      this.#isScheduled = false;
      this.#check(performance.now());
      this.#scheduleCheck();
    }, CHECK_INTERVAL_MS).unref();
  }

  #check(nowMs: number): void {
    let total = 0;
    for (const [stream, before] of this.#streams) {
      const bytes = stream.writableLength;
      total += bytes;
      if (bytes !== before.bytes) this.#streams.set(stream, { bytes, sinceMs: nowMs });
    }
    if (total <= this.#limits.bytesMax) return;
    const stalled = [...this.#streams]
      .filter(([, { bytes, sinceMs }]) => bytes > 0 && nowMs - sinceMs >= this.#limits.stallMsMax)
      .sort(([, a], [, b]) => a.sinceMs - b.sinceMs);
    for (const [stream, { bytes }] of stalled) {
      if (total <= this.#limits.bytesMax) return;
      total -= bytes;
      stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    }
  }
}

/**
 * Enforces the limits on unread responses for a listening server. Returns a warning message if the grpc-js
 * internals have changed.
 */
export function limitUnreadResponses(server: Server, limits: UnreadResponseLimits): string | undefined {
  const http2Servers = http2ServersOf(server);
  if (http2Servers === undefined)
    return 'cannot access the HTTP/2 servers of this grpc-js version, so the memory limit for responses that clients have not read is disabled';
  const tracker = new UnreadResponseTracker(limits);
  for (const http2Server of http2Servers) {
    http2Server.on('stream', (stream: ServerHttp2Stream) => {
      tracker.track(stream);
    });
  }
  return undefined;
}
