/** Binds a TCP server to the requested port or, optionally, to the next free port. */

import type { Server, Socket } from 'node:net';
import { socketAddress } from '../base/config.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { interceptEvent } from './private-apis.js';

/** Maximum number of additional ports to try after the requested port. */
const PORTS_TRIED_MAX = 100;
const PORT_MAX = 65_535;

/**
 * Listens on HOST:PORT and resolves with the bound port. If the address ends with "+" and the port is in use, uses
 * the next free port.
 *
 * @throws BellwetherError ADDRESS_UNAVAILABLE
 */
export async function listenAt(server: Server, address: string): Promise<number> {
  const { host, port: first } = socketAddress(address.replace(/\+$/, ''));
  const last = address.endsWith('+') ? Math.min(first + PORTS_TRIED_MAX, PORT_MAX) : first;
  for (let port = first; ; port++) {
    try {
      return await listen(server, host, port);
    } catch (cause) {
      const isTaken = cause instanceof Error && 'code' in cause && cause.code === 'EADDRINUSE';
      if (isTaken && port < last) continue;
      const message = `cannot listen on ${address}: ${cause instanceof Error ? cause.message : String(cause)}`;
      throw new BellwetherError('ADDRESS_UNAVAILABLE', message, { metadata: { address }, cause });
    }
  }
}

/**
 * Passes each accepted socket to `admit` before the server handles it, and therefore before any TLS handshake. Destroys
 * the socket if `admit` returns false.
 */
export function admitConnections(server: Server, admit: (socket: Socket) => boolean): void {
  interceptEvent(server, 'connection', (socket, proceed) => {
    if (admit(socket)) proceed();
    else socket.destroy();
  });
}

function listen(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port }, () => {
      // A later error is a failed accept, such as EMFILE. It affects one connection and must not end the process.
      server.off('error', reject).on('error', () => undefined);
      const bound = server.address();
      resolve(typeof bound === 'object' && bound !== null ? bound.port : port);
    });
  });
}
