/**
 * The TCP listener for Kafka clients. Uses TLS if TLS is enabled on the broker. Limits the memory used by
 * connections.
 */

import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { LIMITS } from '../broker/base/limits.js';
import type { MemoryPool } from '../base/memory-pool.js';
import type { TaskScheduler } from '../base/task-scheduler.js';
import type { ConnectionLimit } from '../net/connection-limit.js';
import { admitConnections, listenAt } from '../net/listen.js';
import type { Tls } from '../security/tls.js';
import type { Service } from '../service/service.js';
import { Connection } from './connection.js';
import { ConnectionMemory } from './net/connection-memory.js';

/** Maximum time that a connection waits for the broker to start serving. The client then reconnects. */
const PENDING_MS_MAX = 30_000;
/** Idle connection timeout. Matches Kafka's default `connections.max.idle.ms`. */
const IDLE_MS_MAX = 600_000;
/** Interval between checks for idle and stalled connections. */
const CHECK_INTERVAL_MS = 1_000;

export interface KafkaServerOptions {
  readonly connections: ConnectionLimit;
  readonly memory: MemoryPool;
  readonly tasks: TaskScheduler;
  /** TLS configuration. If undefined, the listener uses plaintext. */
  readonly tls: Tls | undefined;
  readonly onInternalError: (error: unknown) => void;
}

export class KafkaServer {
  readonly #server: Server;
  readonly #options: KafkaServerOptions;
  readonly #memory: ConnectionMemory;
  readonly #connections = new Set<Connection>();
  /** Sockets that connected before `serve` was called, with their timeouts. */
  readonly #pendingSockets = new Map<Socket, NodeJS.Timeout>();
  #service: Service | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: KafkaServerOptions) {
    this.#options = options;
    this.#memory = new ConnectionMemory(options.memory);
    const connect = (socket: Socket): void => this.#connect(socket);
    this.#server =
      options.tls?.server('clients', (secure) => createTlsServer(secure, connect), connect) ??
      createServer(connect);
    admitConnections(this.#server, (socket) => options.connections.admit('client', socket));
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
    for (const [socket, timeout] of this.#pendingSockets) {
      clearTimeout(timeout);
      if (!socket.destroyed) this.#connect(socket);
    }
    this.#pendingSockets.clear();
    this.#timer = setInterval(() => this.#checkConnections(performance.now()), CHECK_INTERVAL_MS).unref();
  }

  /** Stops accepting connections and requests. In-flight requests have `graceMs` to complete. */
  async close(graceMs: number): Promise<void> {
    clearInterval(this.#timer);
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    for (const socket of this.#pendingSockets.keys()) socket.destroy();
    for (const connection of this.#connections) connection.end();
    const timer = setTimeout(() => {
      for (const connection of this.#connections) connection.destroy();
    }, graceMs);
    await closed;
    clearTimeout(timer);
  }

  #connect(socket: Socket): void {
    if (this.#service === undefined) {
      const timeout = setTimeout(() => socket.destroy(), PENDING_MS_MAX).unref();
      this.#pendingSockets.set(socket, timeout);
      socket.on('error', () => undefined);
      socket.once('close', () => {
        clearTimeout(timeout);
        this.#pendingSockets.delete(socket);
      });
      return;
    }
    const connection = new Connection(socket, this.#service, {
      memory: this.#memory,
      tasks: this.#options.tasks,
      onClosed: () => this.#connections.delete(connection),
      onInternalError: this.#options.onInternalError,
    });
    this.#connections.add(connection);
  }

  #checkConnections(nowMs: number): void {
    for (const connection of this.#connections) {
      const inactiveMs = nowMs - connection.lastActiveMs;
      const isStalled = connection.hasPartialRequest && inactiveMs >= LIMITS.partialRequestStallMsMax;
      if (isStalled || (connection.isIdle && inactiveMs >= IDLE_MS_MAX)) connection.destroy();
    }
    this.#memory.check(nowMs);
  }
}
