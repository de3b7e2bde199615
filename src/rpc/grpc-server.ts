/** Owns one grpc-js server: its options, its listening address and its orderly end. */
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
import type { Callers, Tls } from '../security/tls.js';
import { serverOptions } from '../wire/channel-options.js';
import type { ServiceHandlers } from './adapt.js';
import { boundedService } from './bounded-request.js';
import { onlyTrusted, readCertificatesOnce } from './caller.js';
import { divert } from './direct/divert.js';
import { boundHalfSent, type HalfSentLimits } from './half-sent.js';
import { paceCalls } from './paced-calls.js';
import {
  http2ServersOf,
  openConnectionWindows,
  openStreamWindows,
  RECEIVE_WINDOW_BYTES,
} from './receive-window.js';
import { boundUnread, type UnreadLimits } from './unread.js';

/** How long after the grace a connection may take to end in order. An end can fail to come where a write was under way. */
const BREAK_OFF_MS = 500;

/** Options of `createGrpcServer`. */
export interface GrpcServerOptions {
  /** Default: those of `wire/channel-options.ts`. */
  readonly channelOptions?: ServerOptions;
  /** Receive window of a stream and of a connection in bytes. Default 4 MiB. */
  readonly receiveWindowBytes?: number;
  /** For callers that nobody vouches for: bounds what they have half sent. */
  readonly halfSent?: HalfSentLimits;
  /** And what waits for them unread. */
  readonly unread?: UnreadLimits;
  /** Left out: without TLS. */
  readonly tls?: Tls | undefined;
  /** Who may call. With TLS nobody is taken for a broker without a certificate. Default: clients. */
  readonly callers?: Callers;
  /** Given one line for each thing that works less well than it should. */
  readonly onWarning: (text: string) => void;
}

/** A server that can be ended. */
export interface GrpcServer {
  /**
   * Adds a service. Name the generated server type, `addService<XServer>(XService, handlers)`: then a
   * misspelt or missing method does not compile.
   */
  addService<S extends UntypedServiceImplementation>(
    definition: ServiceDefinition,
    handlers: ServiceHandlers<S>,
  ): void;
  /** The grpc-js server, for packages that add their own services to it. */
  readonly server: Server;
  /**
   * Listens on HOST:PORT (port 0: a free one) and returns the port.
   *
   * @throws BellwetherError ADDRESS_UNAVAILABLE - in use, not of this machine, or not an address.
   */
  bind(address: string): Promise<number>;
  /** Hands the connections that begin with `opening` to `take`, unread, in place of grpc-js. Call it after `bind`. */
  divert(opening: Buffer, take: (socket: Socket) => void): void;
  /** Registers what ends long-lived streams; `close` calls it, and nothing else ends them in time. */
  onClose(closer: () => void | Promise<void>): void;
  /**
   * Refuses new connections, runs the closers, lets the calls in flight end, and after `graceMs`
   * milliseconds breaks off what is left. Resolves when no connection remains; a second call joins the first.
   */
  close(graceMs: number): Promise<void>;
}

/** Makes a server; it listens after `bind`. */
export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  silenceBindErrors();
  const server = new Server({
    ...(options.channelOptions ?? serverOptions()),
    interceptors:
      options.tls?.allowsPlaintext === false && options.callers === 'brokers' ? [onlyTrusted] : [],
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
      if (tls !== undefined) plaintext = secure(server, tls);
      boundAddress = address.replace(/:0$/, `:${String(port)}`);
      follow(server, sockets);
      warn(openConnectionWindows(server, windowBytes));
      if (options.halfSent !== undefined) warn(boundHalfSent(server, options.halfSent));
      if (options.unread !== undefined) warn(boundUnread(server, options.unread));
      if (callers === 'clients') warn(paceCalls(server));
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

/** Has a server that listens with TLS heed what grpc-js leaves out. @returns What takes connections without TLS, if any. */
function secure(server: Server, tls: Tls): ConnectionInjector | undefined {
  const servers = http2ServersOf(server) ?? [];
  const plaintext = tls.allowsPlaintext
    ? server.createConnectionInjector(ServerCredentials.createInsecure())
    : undefined;
  for (const each of servers) {
    if (!(each instanceof TlsServer)) continue;
    tls.watch(each, (socket) => plaintext?.injectConnection(socket));
    readCertificatesOnce(each);
  }
  return plaintext;
}

function listen(server: Server, address: string, credentials: ServerCredentials): Promise<number> {
  return new Promise((resolve, reject) => {
    const refuse = (cause: Error): void => {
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
        else refuse(error);
      });
    } catch (error) {
      refuse(error instanceof Error ? error : new Error(String(error)));
    }
  });
}

/** The part of grpc-js's "No address added out of total 1 resolved errors: [...]" that says why. */
function reasonOf(error: Error): string {
  return /errors: \[(?<reasons>.*)\]$/s.exec(error.message)?.groups?.['reasons'] ?? error.message;
}

/** grpc-js prints a failed bind besides reporting it, but whoever called `bind` reports it. */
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
  // drain, not forceShutdown: with channelz off the latter knows no sessions and would leave them open
  // (grpc-js 1.14); and drain must come first, for it skips sessions that tryShutdown has closed.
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
        shutdown.warn(`a stream did not end in order: ${String(error)}`);
      });
  }
  const brokenOff = setTimeout(shutdown.graceMs + BREAK_OFF_MS, undefined, { ref: false });
  await Promise.race([drained, brokenOff]);
  for (const socket of shutdown.sockets) socket.destroy();
}

/** Has the open connections of a server that listens in a set. */
function follow(server: Server, sockets: Set<Socket>): void {
  for (const each of http2ServersOf(server) ?? []) {
    each.on('connection', (socket: Socket) => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
    });
  }
}
