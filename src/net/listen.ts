/** Listens on TCP, at the port that was asked for or the next free one. */

import type { Server } from 'node:net';
import { socketAddress } from '../base/config.js';
import { BellwetherError } from '../errors/bellwether-error.js';

/** Ports behind the one that was asked for. */
const PORTS_TRIED_MAX = 100;
const PORT_MAX = 65_535;

/**
 * Listens at HOST:PORT; with a "+" behind it, at the next free port where that one is taken. Resolves with the port.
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

function listen(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port }, () => {
      server.off('error', reject);
      const bound = server.address();
      resolve(typeof bound === 'object' && bound !== null ? bound.port : port);
    });
  });
}
