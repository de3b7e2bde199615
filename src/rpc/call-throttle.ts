/**
 * Limits the number of gRPC calls that start in one event loop iteration. A single socket read can deliver a
 * thousand calls. Starting them all at once would block the event loop and delay heartbeats, so other brokers would
 * elect new leaders.
 */

import type { ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { http2ServersOf } from './receive-window.js';

/**
 * Maximum number of calls started per event loop iteration. A newly started broker needs about 20 ms to start this
 * many calls.
 */
export const CALLS_PER_ITERATION_MAX = 48;

class CallThrottle {
  /**
   * Queued calls, oldest first. The queue length is bounded by the HTTP/2 limit on concurrent streams per
   * connection.
   */
  readonly #waiting: (() => void)[] = [];
  #started = 0;

  schedule(start: () => void): void {
    if (this.#started === CALLS_PER_ITERATION_MAX) {
      this.#waiting.push(start);
      return;
    }
    if (this.#started === 0) setImmediate(() => this.#next());
    this.#started += 1;
    start();
  }

  #next(): void {
    this.#started = 0;
    for (const start of this.#waiting.splice(0, CALLS_PER_ITERATION_MAX)) this.schedule(start);
  }
}

/**
 * Throttles the start of calls on a listening server. Only existing 'stream' listeners are throttled, so add all
 * other 'stream' listeners first. Returns a warning message if the grpc-js internals have changed.
 */
export function throttleCalls(server: Server): string | undefined {
  const http2Servers = http2ServersOf(server);
  if (http2Servers === undefined)
    return 'cannot access the HTTP/2 servers of this grpc-js version, so call throttling is disabled and a burst of calls may block the event loop';
  const throttle = new CallThrottle();
  for (const http2Server of http2Servers) {
    const listeners = http2Server.listeners('stream');
    http2Server.removeAllListeners('stream');
    http2Server.on('stream', (stream: ServerHttp2Stream, ...rest: unknown[]) => {
      // A client may reset a queued call, and an 'error' event without a listener would crash the process.
      stream.on('error', () => undefined);
      throttle.schedule(() => {
        if (stream.closed || stream.destroyed) stream.destroy();
        else for (const listener of listeners) Reflect.apply(listener, http2Server, [stream, ...rest]);
      });
    });
  }
  return undefined;
}
