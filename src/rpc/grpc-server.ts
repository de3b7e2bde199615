/** Wraps a grpc-js server and manages its options, listen address and graceful shutdown. */
import type { Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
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
import { BellwetherError } from '../errors/bellwether-error.js';
import type { TrustedCallers, Tls } from '../security/tls.js';
import { serverOptions } from '../wire/channel-options.js';
import type { ServiceHandlers } from './adapt.js';
import { boundedService } from './bounded-request.js';
import { requireTrustedCertificate, cachePeerCertificates } from './caller.js';
import { divert } from './direct/divert.js';
import { limitPartialRequests, type PartialRequestLimits } from './partial-requests.js';
import { throttleCalls } from './call-throttle.js';
import {
  http2ServersOf,
  openConnectionWindows,
  openStreamWindows,
  RECEIVE_WINDOW_BYTES,
} from './receive-window.js';
import { limitUnreadResponses, type UnreadResponseLimits } from './unread-responses.js';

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
  /** Limits on partially received requests. Set this on listeners that accept untrusted clients. */
  readonly partialRequests?: PartialRequestLimits;
  /** Limits on buffered responses that clients have not read. */
  readonly unreadResponses?: UnreadResponseLimits;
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
  /**
   * Listens on HOST:PORT and returns the bound port. Port 0 selects a free port.
   *
   * @throws BellwetherError ADDRESS_UNAVAILABLE if the address is in use, not local or malformed
   */
  bind(address: string): Promise<number>;
  /**
   * Passes connections that start with `opening` to `take` instead of grpc-js. `take` receives the socket with all
   * bytes unread. Call this method after `bind`.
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
  const closers: (() => void | Promise<void>)[] = [];
  const sockets = new Set<Socket>();
  let boundAddress: string | undefined;
  let plaintext: ConnectionInjector | undefined;
  let closing: Promise<void> | undefined;
  const warn = (text: string | undefined): void => {
    if (text !== undefined) options.onWarning(text);
  };

  return {
    server,
    addService(definition, handlers) {
      server.addService(boundedService(definition), handlers);
    },
    async bind(address) {
      warn(openStreamWindows(server, windowBytes));
      const { tls, callers = 'clients' } = options;
      const port = await listen(
        server,
        address,
        tls?.grpcServer(callers) ?? ServerCredentials.createInsecure(),
      );
      if (tls !== undefined) plaintext = configureTls(server, tls);
      boundAddress = address.replace(/:0$/, `:${String(port)}`);
      trackSockets(server, sockets);
      warn(openConnectionWindows(server, windowBytes));
      if (options.partialRequests !== undefined) warn(limitPartialRequests(server, options.partialRequests));
      if (options.unreadResponses !== undefined) warn(limitUnreadResponses(server, options.unreadResponses));
      if (callers === 'clients') warn(throttleCalls(server));
      return port;
    },
    divert(opening, take) {
      for (const each of http2ServersOf(server) ?? []) closers.push(divert(each, opening, take));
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

/**
 * Adds the TLS handshake timeout and plaintext detection to a listening server, because grpc-js provides neither.
 * If plaintext is allowed, returns the connection injector for plaintext connections.
 */
function configureTls(server: Server, tls: Tls): ConnectionInjector | undefined {
  const servers = http2ServersOf(server) ?? [];
  const plaintext = tls.allowsPlaintext
    ? server.createConnectionInjector(ServerCredentials.createInsecure())
    : undefined;
  for (const each of servers) {
    if (!(each instanceof TlsServer)) continue;
    tls.watch(each, (socket) => plaintext?.injectConnection(socket));
    cachePeerCertificates(each);
  }
  return plaintext;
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

/** Tracks the open connections of a listening server in `sockets`. */
function trackSockets(server: Server, sockets: Set<Socket>): void {
  for (const each of http2ServersOf(server) ?? []) {
    each.on('connection', (socket: Socket) => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
    });
  }
}
