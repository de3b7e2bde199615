/**
 * Limits the connections of all of a broker's listeners, so that they cannot use up the process's file descriptors.
 * The descriptor limit is divided into a reserve for storage and outgoing connections, a reserve for each of the peer
 * and HTTP listeners, and a remainder that the client listeners share.
 */

import type { Socket } from 'node:net';

/** Upper bound on client connections under a very high descriptor limit. Each connection uses about 11 KiB. */
const CLIENT_CONNECTIONS_MAX = 50_000;
/** Minimum interval between warnings about rejected connections. */
const WARNING_INTERVAL_MS = 10_000;

/** Maximum number of open connections by listener type. */
export interface ConnectionQuotas {
  /** Shared by all gRPC and Kafka client listeners. */
  readonly client: number;
  /** Reserved for the peer listener, which can also use free client connections. */
  readonly peer: number;
  /** Reserved for the HTTP listener, which enforces this limit itself by closing idle connections. */
  readonly http: number;
}

/** Divides a file descriptor limit between the listeners. */
export function connectionQuotas(descriptorsMax: number): ConnectionQuotas {
  const share = (divisor: number, max: number): number =>
    Math.max(1, Math.min(Math.floor(descriptorsMax / divisor), max));
  const storage = Math.max(share(2, 256), share(8, 1_024));
  const peer = share(16, 512);
  const http = share(10, 100);
  const client = Math.max(1, Math.min(descriptorsMax - storage - peer - http, CLIENT_CONNECTIONS_MAX));
  return { client, peer, http };
}

export class ConnectionLimit {
  readonly quotas: ConnectionQuotas;
  readonly #descriptorsMax: number;
  readonly #onWarning: (text: string) => void;
  readonly #open = { client: 0, peer: 0 };
  #rejected = 0;
  #warnedMs = -Infinity;

  constructor(descriptorsMax: number, onWarning: (text: string) => void) {
    this.quotas = connectionQuotas(descriptorsMax);
    this.#descriptorsMax = descriptorsMax;
    this.#onWarning = onWarning;
  }

  /** Counts an accepted socket until it closes. Returns false if the caller must destroy the socket instead. */
  admit(type: 'client' | 'peer', socket: Pick<Socket, 'once'>): boolean {
    const { client, peer } = this.#open;
    const isReserved = type === 'peer' && peer < this.quotas.peer;
    if (!isReserved && client + Math.max(0, peer - this.quotas.peer) >= this.quotas.client) {
      this.#recordRejection();
      return false;
    }
    this.#open[type] += 1;
    socket.once('close', () => {
      this.#open[type] -= 1;
    });
    return true;
  }

  #recordRejection(): void {
    this.#rejected += 1;
    const nowMs = performance.now();
    if (nowMs - this.#warnedMs < WARNING_INTERVAL_MS) return;
    this.#warnedMs = nowMs;
    const advice =
      this.quotas.client === CLIENT_CONNECTIONS_MAX
        ? 'close unused clients or add brokers'
        : `close unused clients or raise the file descriptor limit (ulimit -n), which is ${String(this.#descriptorsMax)}`;
    this.#onWarning(
      `rejecting connections (${String(this.#rejected)} since startup) because the limit of ${String(this.quotas.client)} client connections is reached: ${advice}`,
    );
  }
}
