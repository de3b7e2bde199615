/** Wraps a grpc-js server and manages its options, listen address and graceful shutdown. */
import type { Http2Server } from 'node:http2';
import type { Socket } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { Server as TlsServer } from 'node:tls';
import {
  type ConnectionInjector,
  type ServiceDefinition,
  type UntypedServiceImplementation,
  Server,
  ServerCredentials,
  type ServerOptions,
  setLogger,
} from '@grpc/grpc-js';
import type { TaskScheduler } from '../base/task-scheduler.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { cachePeerCertificate, http2ServersOf, interceptEvent } from '../net/private-apis.js';
import type { TrustedCallers, Tls } from '../security/tls.js';
import { serverOptions } from '../wire/channel-options.js';
import type { ServiceHandlers } from './adapt.js';
import { RequestDecoder } from './bounded-request.js';
import { scheduleCalls } from './call-scheduling.js';
import { requireTrustedCertificate } from './caller.js';
import { Diverter } from './direct/divert.js';
import type { PartialRequestLimits } from './direct/request-memory.js';
import { PartialRequests } from './partial-requests.js';
import { openConnectionWindows, openStreamWindows, RECEIVE_WINDOW_BYTES } from './receive-window.js';
import { type UnreadResponseLimits, UnreadResponses } from './unread-responses.js';

/**
 * Delay between the end of the shutdown grace period and the forced close of remaining sockets. A connection with a
 * write in flight might otherwise never close.
 */
const FORCE_CLOSE_DELAY_MS = 500;

export interface GrpcServerOptions {
  /** gRPC channel options. Defaults to `serverOptions()` from `wire/channel-options.ts`. */
  readonly channelOptions?: ServerOptions;
  /** HTTP/2 receive window per stream and per connection, in bytes. Defaults to 4 MiB. */
  readonly receiveWindowBytes?: number;
  /** Limits on partially received requests. */
  readonly partialRequests?: PartialRequestLimits;
  /** Limits on buffered responses that clients have not read. */
  readonly unreadResponses?: UnreadResponseLimits;
  /**
   * Schedules the start of each call at client priority. If omitted, calls start immediately. Omit it on the
   * inter-broker listener, because Raft calls must never wait behind client requests.
   */
  readonly tasks?: TaskScheduler;
  /** Called for each accepted TCP connection, before any TLS handshake. The socket is destroyed if it returns false. */
  readonly admitConnection?: (socket: Socket) => boolean;
  /** TLS configuration. If omitted, the server uses plaintext. */
  readonly tls?: Tls | undefined;
  /**
   * Whether the listener serves clients or brokers. Defaults to clients. With TLS, brokers must present a client
   * certificate.
   */
  readonly callers?: TrustedCallers;
  /** Called with a one-line message for each non-fatal problem. */
  readonly onWarning: (text: string) => void;
}

/** A gRPC server that supports graceful shutdown. */
export interface GrpcServer {
  /**
   * Adds a service. Pass the generated server type, as in `addService<XServer>(XService, handlers)`, so that a
   * misspelled or missing method is a compile error.
   */
  addService<S extends UntypedServiceImplementation>(
    definition: ServiceDefinition,
    handlers: ServiceHandlers<S>,
  ): void;
  /** The underlying grpc-js server, for packages that register their own services. */
  readonly server: Server;
  /** Undefined if the listener has no limits on partially received requests. */
  readonly partialRequests: PartialRequests | undefined;
  /**
   * Listens on HOST:PORT and returns the bound port. Port 0 selects a free port.
   *
   * @throws BellwetherError ADDRESS_UNAVAILABLE if the address is in use, not local or malformed
   * @throws BellwetherError INTERNAL if the limits cannot be enforced with this version of Node or grpc-js
   */
  bind(address: string): Promise<number>;
  /**
   * Passes connections that start with `opening` to `take` instead of grpc-js. `take` receives the socket with all
   * bytes unread.
   */
  divert(opening: Buffer, take: (socket: Socket) => void): void;
  /**
   * Registers a callback that runs during `close`. Use the callback to end long-lived streams, which would
   * otherwise delay the shutdown.
   */
  onClose(closer: () => void | Promise<void>): void;
  /**
   * Shuts down the server. Stops accepting connections, runs the `onClose` callbacks, waits up to `graceMs` for
   * in-flight calls and then aborts the rest. Resolves when all connections are closed. Repeated calls return the
   * same promise.
   */
  close(graceMs: number): Promise<void>;
}

/** Creates a gRPC server. Call `bind` to start listening. */
export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  silenceBindErrors();
  const server = new Server({
    ...(options.channelOptions ?? serverOptions()),
    interceptors:
      options.tls?.allowsPlaintext === false && options.callers === 'brokers'
        ? [requireTrustedCertificate]
        : [],
  });
  const windowBytes = options.receiveWindowBytes ?? RECEIVE_WINDOW_BYTES;
  const partialRequests = options.partialRequests && new PartialRequests(options.partialRequests);
  const unreadResponses = options.unreadResponses && new UnreadResponses(options.unreadResponses);
  const decoder = new RequestDecoder(() => nextTurn(options.tasks), options.partialRequests?.budget);
  const diverter = new Diverter();
  const closers: (() => void | Promise<void>)[] = [() => diverter.close()];
  const sockets = new Set<Socket>();
  let boundAddress: string | undefined;
  let plaintext: ConnectionInjector | undefined;
  let closing: Promise<void> | undefined;
  const warn = (text: string | undefined): void => {
    if (text !== undefined) options.onWarning(text);
  };

  return {
    server,
    partialRequests,
    addService(definition, handlers) {
      partialRequests?.addService(definition);
      server.addService(decoder.bounded(definition), handlers);
    },
    async bind(address) {
      warn(openStreamWindows(server, windowBytes));
      const { tls, callers = 'clients' } = options;
      const port = await listen(
        server,
        address,
        tls?.grpcServer(callers) ?? ServerCredentials.createInsecure(),
      );
      boundAddress = address.replace(/:0$/, `:${String(port)}`);
      const listening = http2ServersOf(server);
      if (tls?.allowsPlaintext === true)
        plaintext = server.createConnectionInjector(ServerCredentials.createInsecure());
      // Each call below that intercepts an event runs before the listeners that were added earlier.
      for (const each of http2ServersOf(server)) {
        diverter.watch(each);
        openConnectionWindows(each, windowBytes);
        partialRequests?.watch(each);
        unreadResponses?.watch(each);
        if (options.tasks !== undefined) scheduleCalls(each, options.tasks);
      }
      for (const each of listening) {
        if (tls !== undefined) configureTls(each, tls, plaintext);
        acceptConnections(each, sockets, options.admitConnection);
      }
      return port;
    },
    divert(opening, take) {
      diverter.divert(opening, take);
    },
    onClose(closer) {
      closers.push(closer);
    },
    close(graceMs) {
      closing ??= shutDown({ server, boundAddress, plaintext, sockets, closers, graceMs, warn });
      return closing;
    },
  };
}

/** Resolves when a request that is being decoded in parts may continue. */
function nextTurn(tasks: TaskScheduler | undefined): Promise<void> {
  return tasks === undefined ? setImmediate() : new Promise((resolve) => tasks.enqueue('client', resolve));
}

/**
 * Adds the TLS handshake timeout and plaintext detection to a listening server, because grpc-js provides neither.
 *
 * @param plaintext Receives plaintext connections, if they are allowed.
 */
function configureTls(server: Http2Server, tls: Tls, plaintext: ConnectionInjector | undefined): void {
  if (!(server instanceof TlsServer)) return;
  tls.watch(server, (socket) => plaintext?.injectConnection(socket));
  server.on('secureConnection', cachePeerCertificate);
}

function listen(server: Server, address: string, credentials: ServerCredentials): Promise<number> {
  return new Promise((resolve, reject) => {
    const fail = (cause: Error): void => {
      reject(
        new BellwetherError('ADDRESS_UNAVAILABLE', `cannot listen on ${address}: ${reasonOf(cause)}`, {
          metadata: { address },
          cause,
        }),
      );
    };
    try {
      server.bindAsync(address, credentials, (error, port) => {
        if (error === null) resolve(port);
        else fail(error);
      });
    } catch (error) {
      fail(error instanceof Error ? error : new Error(String(error)));
    }
  });
}

/**
 * Extracts the underlying cause from the grpc-js error "No address added out of total 1 resolved errors: [...]".
 */
function reasonOf(error: Error): string {
  return /errors: \[(?<reasons>.*)\]$/s.exec(error.message)?.groups?.['reasons'] ?? error.message;
}

/** Suppresses the grpc-js log message for a failed bind. The caller of `bind` already reports the error. */
function silenceBindErrors(): void {
  setLogger({
    error: (message: unknown, ...details: unknown[]) => {
      if (!String(message).startsWith('No address added')) console.error(message, ...details);
    },
  });
}

async function shutDown(shutdown: {
  readonly server: Server;
  readonly boundAddress: string | undefined;
  readonly plaintext: ConnectionInjector | undefined;
  readonly sockets: ReadonlySet<Socket>;
  readonly closers: readonly (() => void | Promise<void>)[];
  readonly graceMs: number;
  readonly warn: (text: string) => void;
}): Promise<void> {
  const { server, boundAddress } = shutdown;
  // Use `drain`, because `forceShutdown` leaves sessions open if channelz is disabled (grpc-js 1.14). Call `drain`
  // before `tryShutdown`, because `drain` skips sessions that `tryShutdown` has already closed.
  if (boundAddress !== undefined) server.drain(boundAddress, shutdown.graceMs);
  shutdown.plaintext?.drain(shutdown.graceMs);
  const drained = new Promise<void>((resolve) => {
    server.tryShutdown(() => {
      resolve();
    });
  });
  for (const closer of shutdown.closers) {
    Promise.resolve()
      .then(closer)
      .catch((error: unknown) => {
        shutdown.warn(`failed to close a stream during shutdown: ${String(error)}`);
      });
  }
  const forceClose = setTimeout(shutdown.graceMs + FORCE_CLOSE_DELAY_MS, undefined, { ref: false });
  await Promise.race([drained, forceClose]);
  for (const socket of shutdown.sockets) socket.destroy();
}

/** Applies `admit` to each new connection of a listening server, and tracks the admitted connections in `sockets`. */
function acceptConnections(
  server: Http2Server,
  sockets: Set<Socket>,
  admit: GrpcServerOptions['admitConnection'],
): void {
  interceptEvent(server, 'connection', (socket, proceed) => {
    if (admit?.(socket) === false) {
      socket.destroy();
      return;
    }
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    proceed();
  });
}
