/** Intercepts connections to a node:http2 server based on the first bytes that the client sends. */

import type { Server, Socket } from 'node:net';
import { Server as TlsServer, TLSSocket } from 'node:tls';
import { HANDSHAKE_MS_MAX } from '../../security/handshakes.js';

/**
 * Passes connections that start with `opening` to `take` instead of the server. With TLS, only connections with a
 * trusted client certificate are diverted. The server rejects untrusted connections with an error message.
 *
 * @param take - Receives each diverted socket with all of its bytes unread.
 * @returns A cleanup function. It closes the connections that have not sent enough bytes to be routed.
 */
export function divert(server: Server, opening: Buffer, take: (socket: Socket) => void): () => void {
  const event = server instanceof TlsServer ? 'secureConnection' : 'connection';
  // The server's built-in connection listener is registered first. Any other listeners still receive every
  // connection.
  const [serve] = server.listeners(event) as ((socket: Socket) => void)[];
  if (serve === undefined) return () => undefined;
  const undecided = new Set<Socket>();
  server.off(event, serve);
  server.on(event, (socket: Socket) => {
    if (socket instanceof TLSSocket && !socket.authorized) {
      serve.call(server, socket);
      return;
    }
    undecided.add(socket);
    socket.once('close', () => undecided.delete(socket));
    peek(socket, opening, (matches) => {
      undecided.delete(socket);
      if (matches) take(socket);
      else serve.call(server, socket);
    });
  });
  return () => {
    for (const socket of undecided) socket.destroy();
  };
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
