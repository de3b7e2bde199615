/**
 * Enforces the HTTP listener's connection limit. A new connection is always accepted, because it may be a liveness
 * probe. At the limit, it replaces the connection that has been idle for longest.
 */

import type { Socket } from 'node:net';

interface OpenConnection {
  readonly socket: Socket;
  /** Number of requests in progress. A connection that has not sent a complete request header is idle. */
  requests: number;
}

/** Identifies a connection by its addresses, which a TLS socket shares with its TCP socket. */
function keyOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return [localAddress, remoteAddress, remotePort].join(' ');
}

export class OpenConnections {
  readonly #max: number;
  /** Ordered by the time of the last completed request, or else of the connect. */
  readonly #open = new Map<string, OpenConnection>();

  constructor(max: number) {
    this.#max = max;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Registers an accepted TCP socket. Returns false if the client has already disconnected. */
  admit(socket: Socket): boolean {
    if (socket.remotePort === undefined) return false;
    const key = keyOf(socket);
    this.#close(key);
    if (this.#open.size >= this.#max) {
      const all = [...this.#open];
      // If every connection is busy, close the oldest one.
      const [oldest] = all.find(([, { requests }]) => requests === 0) ?? all[0] ?? [];
      if (oldest !== undefined) this.#close(oldest);
    }
    this.#open.set(key, { socket, requests: 0 });
    socket.once('close', () => {
      if (this.#open.get(key)?.socket === socket) this.#open.delete(key);
    });
    return true;
  }

  /** Marks a connection as busy. Returns the function to call when the response is complete. */
  beginRequest(socket: Socket): () => void {
    const key = keyOf(socket);
    const connection = this.#open.get(key);
    if (connection === undefined) return () => undefined;
    connection.requests += 1;
    return () => {
      connection.requests -= 1;
      if (this.#open.get(key) !== connection) return;
      this.#open.delete(key);
      this.#open.set(key, connection);
    };
  }

  #close(key: string): void {
    this.#open.get(key)?.socket.destroy();
    this.#open.delete(key);
  }
}
