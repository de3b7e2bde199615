/**
 * Begins the calls of a server a few in each turn of the event loop. One read of a socket may bring a thousand of them, and
 * to begin all at once takes so long that the peers elect other leaders.
 */

import type { ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { http2ServersOf } from './receive-window.js';

/** Some 20 ms of a broker that has just started. */
export const CALLS_PER_TURN_MAX = 48;

class Turns {
  /** Oldest first. HTTP/2 bounds them, as it bounds the open streams of a connection. */
  readonly #waiting: (() => void)[] = [];
  #begun = 0;

  take(begin: () => void): void {
    if (this.#begun === CALLS_PER_TURN_MAX) {
      this.#waiting.push(begin);
      return;
    }
    if (this.#begun === 0) setImmediate(() => this.#next());
    this.#begun += 1;
    begin();
  }

  #next(): void {
    this.#begun = 0;
    for (const begin of this.#waiting.splice(0, CALLS_PER_TURN_MAX)) this.take(begin);
  }
}

/** Call it last: it holds calls back from all who listen for them by then. @returns A warning, when grpc-js has moved its fields. */
export function paceCalls(server: Server): string | undefined {
  const http2Servers = http2ServersOf(server);
  if (http2Servers === undefined)
    return 'grpc-js has moved its servers: a burst of calls may hold the broker up';
  const turns = new Turns();
  for (const http2Server of http2Servers) {
    const listeners = http2Server.listeners('stream');
    http2Server.removeAllListeners('stream');
    http2Server.on('stream', (stream: ServerHttp2Stream, ...rest: unknown[]) => {
      // A client may reset a call that waits: an error without a listener would end the process.
      stream.on('error', () => undefined);
      turns.take(() => {
        if (stream.closed || stream.destroyed) stream.destroy();
        else for (const listener of listeners) Reflect.apply(listener, http2Server, [stream, ...rest]);
      });
    });
  }
  return undefined;
}
