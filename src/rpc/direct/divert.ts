/** Intercepts connections to a node:http2 server based on the first bytes that the client sends. */

import type { Server, Socket } from 'node:net';
import { Server as TlsServer, TLSSocket } from 'node:tls';
import { interceptEvent } from '../../net/private-apis.js';
import { HANDSHAKE_MS_MAX } from '../../security/handshakes.js';

/**
 * Passes connections that start with a given byte sequence to a handler instead of the server. With TLS, only
 * connections with a trusted client certificate are diverted. The server rejects untrusted connections with an error
 * message.
 */
export class Diverter {
  /** Connections that have not sent enough bytes to be routed. */
  readonly #undecided = new Set<Socket>();
  #route: { readonly opening: Buffer; readonly take: (socket: Socket) => void } | undefined;

  /** Diverted connections bypass the connection listeners that the server has at this time, and only those. */
  watch(server: Server): void {
    const event = server instanceof TlsServer ? 'secureConnection' : 'connection';
    interceptEvent(server, event, (socket, serve) => {
      const route = this.#route;
      if (route === undefined || (socket instanceof TLSSocket && !socket.authorized)) {
        serve();
        return;
      }
      this.#undecided.add(socket);
      socket.once('close', () => this.#undecided.delete(socket));
      peek(socket, route.opening, (matches) => {
        this.#undecided.delete(socket);
        if (matches) route.take(socket);
        else serve();
      });
    });
  }

  /** @param take - Receives each socket that starts with `opening`, with all of its bytes unread. */
  divert(opening: Buffer, take: (socket: Socket) => void): void {
    this.#route = { opening, take };
  }

  /** Closes the connections that have not been routed. */
  close(): void {
    for (const socket of this.#undecided) socket.destroy();
  }
}

/**
 * Checks whether the socket's data starts with `opening`, without consuming the data. The bytes read are pushed
 * back with `unshift`.
 */
function peek(socket: Socket, opening: Buffer, decided: (matches: boolean) => void): void {
  const end = (): void => void socket.destroy();
  const timer = setTimeout(end, HANDSHAKE_MS_MAX).unref();
  let seen = Buffer.alloc(0);
  const onReadable = (): void => {
    const chunk: unknown = socket.read();
    if (!Buffer.isBuffer(chunk)) return;
    seen = Buffer.concat([seen, chunk]);
    const matches = seen.subarray(0, opening.length).equals(opening.subarray(0, seen.length));
    if (matches && seen.length < opening.length) return;
    clearTimeout(timer);
    socket.off('readable', onReadable).off('end', end);
    socket.unshift(seen);
    decided(matches);
  };
  socket.on('readable', onReadable).on('end', end).on('error', end);
  socket.once('close', () => clearTimeout(timer));
}
