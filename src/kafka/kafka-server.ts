/** The listener for Kafka's clients: TCP, with TLS where the broker has it, bounded in what its connections may hold. */

import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { LIMITS } from '../broker/base/limits.js';
import { listenAt } from '../net/listen.js';
import type { Tls } from '../security/tls.js';
import type { Service } from '../service/service.js';
import { Connection } from './connection.js';

/** Connections at a time. */
const CONNECTIONS_MAX = 10_000;
/** As in Kafka. */
const IDLE_MS_MAX = 600_000;
/** Pause between two looks at all connections. */
const LOOK_MS = 1_000;

export class KafkaServer {
  readonly #server: Server;
  readonly #connections = new Set<Connection>();
  /** Bytes of requests that are not complete; the connection that holds some for the longest time first. */
  readonly #held = new Map<Connection, number>();
  #heldBytes = 0;
  readonly #early: Socket[] = [];
  #service: Service | undefined;
  #timer: NodeJS.Timeout | undefined;
  readonly #onDefect: (error: unknown) => void;

  constructor(onDefect: (error: unknown) => void, tls?: Tls) {
    this.#onDefect = onDefect;
    const connect = (socket: Socket): void => this.#connect(socket);
    this.#server =
      tls?.server('clients', (options) => createTlsServer(options, connect), connect) ??
      createServer(connect);
    this.#server.maxConnections = CONNECTIONS_MAX;
  }

  /**
   * Listens at HOST:PORT; with a "+" behind it, at the next free port where that one is taken. Resolves with the port.
   *
   * @throws BellwetherError ADDRESS_UNAVAILABLE
   */
  listen(address: string): Promise<number> {
    return listenAt(this.#server, address);
  }

  /** Connections that are open. */
  get connections(): number {
    return this.#connections.size;
  }

  /**
   * Clients that have come sooner are served from now on. To be called once the broker stands in the metadata: librdkafka gives
   * up on a cluster without brokers.
   */
  serve(service: Service): void {
    this.#service = service;
    for (const socket of this.#early.splice(0)) if (!socket.destroyed) this.#connect(socket);
    this.#timer = setInterval(() => this.#look(performance.now()), LOOK_MS).unref();
  }

  /** Takes no more connections and requests; what is under way has `graceMs`. */
  async close(graceMs: number): Promise<void> {
    clearInterval(this.#timer);
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    for (const socket of this.#early) socket.destroy();
    for (const connection of this.#connections) connection.end();
    const timer = setTimeout(() => {
      for (const connection of this.#connections) connection.destroy();
    }, graceMs);
    await closed;
    clearTimeout(timer);
  }

  #connect(socket: Socket): void {
    if (this.#service === undefined) {
      this.#early.push(socket);
      socket.on('error', () => undefined);
      return;
    }
    const connection = new Connection(socket, this.#service, {
      onHeld: (bytes) => this.#hold(connection, bytes),
      onClosed: () => {
        this.#hold(connection, 0);
        this.#connections.delete(connection);
      },
      onDefect: this.#onDefect,
    });
    this.#connections.add(connection);
  }

  #hold(connection: Connection, bytes: number): void {
    this.#heldBytes += bytes - (this.#held.get(connection) ?? 0);
    if (bytes === 0) this.#held.delete(connection);
    else this.#held.set(connection, bytes);
    if (this.#heldBytes <= LIMITS.halfSentBytesMax) return;
    const [first] = this.#held.keys();
    first?.destroy();
  }

  #look(nowMs: number): void {
    const unread = new Map<Connection, number>();
    for (const connection of this.#connections) {
      const bytes = connection.unreadBytes(nowMs);
      const quietMs = nowMs - connection.activeMs;
      if (bytes > 0 && quietMs >= LIMITS.unreadStallMsMax) unread.set(connection, bytes);
      const isStalled = connection.isHalfSent && quietMs >= LIMITS.halfSentStallMsMax;
      if (isStalled || (connection.isIdle && quietMs >= IDLE_MS_MAX)) connection.destroy();
    }
    let total = [...unread.values()].reduce((sum, bytes) => sum + bytes, 0);
    for (const [connection, bytes] of unread) {
      if (total <= LIMITS.unreadBytesMax) return;
      total -= bytes;
      connection.destroy();
    }
  }
}
