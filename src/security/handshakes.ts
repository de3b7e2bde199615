/**
 * Tracks connections with an incomplete TLS handshake, and closes them on timeout or shutdown. Node reports a
 * handshake timeout but leaves the socket open, and an open socket prevents the server from closing. If the port
 * also accepts plaintext, the first byte of each connection is used to detect TLS.
 */

import type { Socket } from 'node:net';
import type { Server } from 'node:tls';
import { interceptEvent } from '../net/private-apis.js';

/** Timeout for the TLS handshake, and for receiving the first byte of a connection. */
export const HANDSHAKE_MS_MAX = 10_000;

/**
 * Content type of a TLS handshake record (RFC 8446, 5.1). A TLS client always sends this byte first. Plaintext
 * HTTP/2 and Kafka connections never start with this byte.
 */
const HANDSHAKE_RECORD = 22;

export type OnPlaintext = (socket: Socket) => void;

export class Handshakes {
  /**
   * Sockets with an incomplete handshake. The key is the remote address and port, because TLS wraps the socket in a
   * new object.
   */
  readonly #pending = new Map<string, Socket>();
  #isClosed = false;
  #plaintextCount = 0;

  /** Number of open plaintext connections. */
  get plaintextCount(): number {
    return this.#plaintextCount;
  }

  /**
   * Starts tracking the connections of a TLS server.
   *
   * @param onPlaintext - Handler for connections that do not start with a TLS handshake. If omitted, they are
   * closed.
   */
  watch(server: Server, onPlaintext?: OnPlaintext): void {
    if (onPlaintext !== undefined) this.#detectProtocol(server, onPlaintext);
    server.prependListener('connection', (socket: Socket) => this.#add(socket));
    server.on('secureConnection', (socket) => this.#pending.delete(originOf(socket)));
    server.on('tlsClientError', (_, socket) => socket.destroy());
  }

  /**
   * Closes all connections with an incomplete TLS handshake and rejects new connections. Call this method before
   * closing the servers.
   */
  end(): void {
    this.#isClosed = true;
    for (const socket of this.#pending.values()) socket.destroy();
  }

  #add(socket: Socket): void {
    if (this.#isClosed) socket.destroy();
    const from = originOf(socket);
    this.#pending.set(from, socket);
    socket.once('close', () => {
      if (this.#pending.get(from) === socket) this.#pending.delete(from);
    });
  }

  /**
   * Routes each connection by its first byte: TLS handshakes go to the server, and all others go to `onPlaintext`.
   */
  #detectProtocol(server: Server, onPlaintext: OnPlaintext): void {
    interceptEvent(server, 'connection', (socket, startHandshake) => {
      const timer = setTimeout(() => socket.destroy(), HANDSHAKE_MS_MAX).unref();
      // Socket errors can be ignored because a "close" event always follows.
      socket.on('error', () => undefined);
      socket.once('close', () => clearTimeout(timer));
      socket.once('readable', () => {
        clearTimeout(timer);
        const first: unknown = socket.read();
        if (!Buffer.isBuffer(first)) {
          socket.destroy();
          return;
        }
        socket.unshift(first);
        if (first[0] === HANDSHAKE_RECORD) {
          startHandshake();
          return;
        }
        this.#pending.delete(originOf(socket));
        this.#plaintextCount += 1;
        socket.once('close', () => (this.#plaintextCount -= 1));
        onPlaintext(socket);
      });
    });
  }
}

function originOf({ remoteAddress = '', remotePort = 0 }: Socket): string {
  return `${remoteAddress} ${String(remotePort)}`;
}
