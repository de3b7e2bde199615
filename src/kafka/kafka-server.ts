/**
 * The TCP listener for Kafka clients. Uses TLS if TLS is enabled on the broker. Limits the memory used by
 * connections.
 */

import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { LIMITS } from '../broker/base/limits.js';
import { listenAt } from '../net/listen.js';
import type { Tls } from '../security/tls.js';
import type { Service } from '../service/service.js';
import { Connection } from './connection.js';

/** Maximum number of concurrent connections per listener. */
const CONNECTIONS_MAX = 10_000;
/** Idle connection timeout. Matches Kafka's default `connections.max.idle.ms`. */
const IDLE_MS_MAX = 600_000;
/** Interval between checks for idle and stalled connections. */
const CHECK_INTERVAL_MS = 1_000;

export class KafkaServer {
  readonly #server: Server;
  readonly #connections = new Set<Connection>();
  /**
   * Number of buffered request bytes per connection. The connection that started buffering earliest comes first.
   */
  readonly #buffered = new Map<Connection, number>();
  #bufferedBytes = 0;
  readonly #pendingSockets: Socket[] = [];
  #service: Service | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #onInternalError: (error: unknown) => void;

  constructor(onInternalError: (error: unknown) => void, tls?: Tls) {
    this.#onInternalError = onInternalError;
    const connect = (socket: Socket): void => this.#connect(socket);
    this.#server =
      tls?.server('clients', (options) => createTlsServer(options, connect), connect) ??
      createServer(connect);
    this.#server.maxConnections = CONNECTIONS_MAX;
  }

  /**
   * Listens on HOST:PORT and resolves with the port. If the address ends in "+" and the port is in use, listens on
   * the next free port.
   *
   * @throws BellwetherError ADDRESS_UNAVAILABLE
   */
  listen(address: string): Promise<number> {
    return listenAt(this.#server, address);
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#connections.size;
  }

  /**
   * Starts serving requests, including requests on connections that are already open. Call this method only after
   * the broker is registered in the cluster metadata, because librdkafka fails if a Metadata response lists no
   * brokers.
   */
  serve(service: Service): void {
    this.#service = service;
    for (const socket of this.#pendingSockets.splice(0)) if (!socket.destroyed) this.#connect(socket);
    this.#timer = setInterval(() => this.#checkConnections(performance.now()), CHECK_INTERVAL_MS).unref();
  }

  /** Stops accepting connections and requests. In-flight requests have `graceMs` to complete. */
  async close(graceMs: number): Promise<void> {
    clearInterval(this.#timer);
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    for (const socket of this.#pendingSockets) socket.destroy();
    for (const connection of this.#connections) connection.end();
    const timer = setTimeout(() => {
      for (const connection of this.#connections) connection.destroy();
    }, graceMs);
    await closed;
    clearTimeout(timer);
  }

  #connect(socket: Socket): void {
    if (this.#service === undefined) {
      this.#pendingSockets.push(socket);
      socket.on('error', () => undefined);
      return;
    }
    const connection = new Connection(socket, this.#service, {
      onBuffered: (bytes) => this.#setBuffered(connection, bytes),
      onClosed: () => {
        this.#setBuffered(connection, 0);
        this.#connections.delete(connection);
      },
      onInternalError: this.#onInternalError,
    });
    this.#connections.add(connection);
  }

  #setBuffered(connection: Connection, bytes: number): void {
    this.#bufferedBytes += bytes - (this.#buffered.get(connection) ?? 0);
    if (bytes === 0) this.#buffered.delete(connection);
    else this.#buffered.set(connection, bytes);
    if (this.#bufferedBytes <= LIMITS.partialRequestBytesMax) return;
    const [first] = this.#buffered.keys();
    first?.destroy();
  }

  #checkConnections(nowMs: number): void {
    const unread = new Map<Connection, number>();
    for (const connection of this.#connections) {
      const bytes = connection.unreadBytes(nowMs);
      const inactiveMs = nowMs - connection.lastActiveMs;
      if (bytes > 0 && inactiveMs >= LIMITS.unreadStallMsMax) unread.set(connection, bytes);
      const isStalled = connection.hasPartialRequest && inactiveMs >= LIMITS.partialRequestStallMsMax;
      if (isStalled || (connection.isIdle && inactiveMs >= IDLE_MS_MAX)) connection.destroy();
    }
    let total = [...unread.values()].reduce((sum, bytes) => sum + bytes, 0);
    for (const [connection, bytes] of unread) {
      if (total <= LIMITS.unreadBytesMax) return;
      total -= bytes;
      connection.destroy();
    }
  }
}
