/** Takes the connections that begin with certain bytes away from a server of node:http2. */

import type { Server, Socket } from 'node:net';
import { Server as TlsServer, TLSSocket } from 'node:tls';
import { HANDSHAKE_MS_MAX } from '../../security/handshakes.js';

/**
 * With TLS only callers with a trusted certificate are diverted; the server refuses the others, and says why.
 *
 * @param take - Gets each such socket with all of its bytes unread.
 * @returns Ends the connections that have not shown yet where they belong.
 */
export function divert(server: Server, opening: Buffer, take: (socket: Socket) => void): () => void {
  const event = server instanceof TlsServer ? 'secureConnection' : 'connection';
  // A server's own listener is its first. The others go on to see every connection.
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

/** Reads until the socket has shown whether it begins with `opening`, and puts the bytes back. */
function peek(socket: Socket, opening: Buffer, decided: (matches: boolean) => void): void {
  const end = (): void => void socket.destroy();
  const timer = setTimeout(end, HANDSHAKE_MS_MAX).unref();
  let seen = Buffer.alloc(0);
  const look = (): void => {
    const chunk: unknown = socket.read();
    if (!Buffer.isBuffer(chunk)) return;
    seen = Buffer.concat([seen, chunk]);
    const matches = seen.subarray(0, opening.length).equals(opening.subarray(0, seen.length));
    if (matches && seen.length < opening.length) return;
    clearTimeout(timer);
    socket.off('readable', look).off('end', end);
    socket.unshift(seen);
    decided(matches);
  };
  socket.on('readable', look).on('end', end).on('error', end);
  socket.once('close', () => clearTimeout(timer));
}
