/**
 * A generic HTTP server with a connection limit, request size limits and timeouts for slow clients. The caller
 * supplies the routes, so this module does not depend on the broker.
 */

import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { TLSSocket } from 'node:tls';
import { BellwetherError } from '../errors/bellwether-error.js';
import { admitConnections, listenAt } from '../net/listen.js';
import { userOfSocket } from '../security/identity.js';
import type { Tls } from '../security/tls.js';
import { OpenConnections } from './open-connections.js';

/** Default maximum number of open connections. See `OpenConnections` for the behavior at the limit. */
const CONNECTIONS_MAX = 100;
/**
 * Maximum size of the request line and headers. The limit leaves room for cookies, because a browser also sends the
 * cookies of other applications on the same host.
 */
const HEADER_BYTES_MAX = 16_384;
/**
 * Stall timeout. A client must send its complete request within this time, and must not stop reading the response
 * for longer than this time.
 */
const STALL_MS_MAX = 5_000;
/**
 * Socket inactivity timeout while a request is incomplete, as a multiple of the stall timeout. The socket timeout
 * closes the connection without a response. A factor of 2 lets the request timeout expire first and send an error
 * response.
 */
const SILENT_STALLS_MAX = 2;
/** Keep-alive timeout between requests. Longer than a typical Prometheus scrape interval. */
const IDLE_MS_MAX = 75_000;
/** Maximum time that a `Site` may take to produce a response. */
const SITE_RESPONSE_MS_MAX = 90_000;

export interface HttpResponse {
  readonly status: number;
  /** Content type. Defaults to plain text. */
  readonly type?: string;
  /** Headers that are added to the default response headers or override them. */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Response body. An async iterable is streamed, and the time between its chunks must not exceed the stall
   * timeout.
   */
  readonly body: string | Uint8Array | AsyncIterable<string>;
}

export interface HttpCaller {
  readonly address: string;
  /** Whether the connection is encrypted. */
  readonly hasTls: boolean;
  /** User name from the verified client certificate. */
  readonly user?: string;
  /** Token from the `Authorization: Bearer TOKEN` header. */
  readonly token?: string;
}

/** Handler for GET and HEAD requests to one path. */
export interface Route {
  /**
   * Whether the route is available without authentication. On a TLS listener, all other routes require an
   * authenticated user.
   */
  readonly isPublic?: boolean;
  /**
   * Returns whether the caller may access the route, or undefined if authorization is disabled. If it throws a
   * retriable `BellwetherError`, the response status is 503.
   */
  readonly allows?: (caller: HttpCaller) => boolean | undefined;
  readonly reply: () => HttpResponse;
}

/** Routes, keyed by URL path. */
export type Routes = Readonly<Record<string, Route>>;

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly caller: HttpCaller;
  /** Aborted when the response is closed, for example because the client has disconnected. */
  readonly signal: AbortSignal;
  /** Reads the request body. Returns undefined if the body is larger than `bytesMax`. Call it at most once. */
  body(bytesMax: number): Promise<Buffer | undefined>;
}

/** Handler for a set of paths and all HTTP methods. A site performs its own access control. */
export interface Site {
  covers(path: string): boolean;
  reply(request: HttpRequest): Promise<HttpResponse>;
}

export interface HttpServerOptions {
  readonly onInternalError: (error: unknown) => void;
  /** TLS configuration. If undefined, the server uses plain HTTP. */
  readonly tls?: Tls | undefined;
  /** Maximum number of open connections. Defaults to `CONNECTIONS_MAX`. */
  readonly connectionsMax?: number;
  readonly stallMsMax?: number;
}

export class HttpServer {
  readonly #server: Server;
  readonly #onInternalError: HttpServerOptions['onInternalError'];
  readonly #stallMsMax: number;
  #routes: Routes;
  #site: Site | undefined;
  readonly #connections: OpenConnections;

  constructor(routes: Routes, options: HttpServerOptions) {
    const { onInternalError, tls, connectionsMax = CONNECTIONS_MAX, stallMsMax = STALL_MS_MAX } = options;
    this.#routes = routes;
    this.#onInternalError = onInternalError;
    this.#stallMsMax = stallMsMax;
    const server = createNodeServer(tls, stallMsMax, (request, response) =>
      this.#handleRequest(request, response),
    );
    server.timeout = stallMsMax * SILENT_STALLS_MAX;
    this.#connections = new OpenConnections(connectionsMax);
    admitConnections(server, (socket) => this.#connections.admit(socket));
    this.#server = server;
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#connections.size;
  }

  /** Starts listening on HOST:PORT and returns the bound port. See `listenAt` for errors. */
  listen(address: string): Promise<number> {
    return listenAt(this.#server, address);
  }

  /** Replaces the routes and the optional site that the server serves. */
  serve(routes: Routes, site?: Site): void {
    this.#routes = routes;
    this.#site = site;
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.#server.closeAllConnections();
    });
  }

  #handleRequest(request: IncomingMessage, response: ServerResponse): void {
    response.once('close', this.#connections.beginRequest(request.socket));
    request.socket.setTimeout(this.#stallMsMax);
    const site = this.#site?.covers(pathOf(request)) === true ? this.#site : undefined;
    const sent =
      site === undefined
        ? send(request, response, this.#routeResponse(request))
        : this.#serveSite(site, request, response);
    // The client has disconnected or has stopped reading.
    sent.catch(() => response.destroy());
  }

  async #serveSite(site: Site, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const disconnected = new AbortController();
    response.once('close', () => disconnected.abort());
    request.socket.setTimeout(SITE_RESPONSE_MS_MAX);
    const reply = await site.reply(requestOf(request, disconnected.signal)).catch((error: unknown) => {
      if (disconnected.signal.aborted) throw error;
      return this.#internalErrorResponse(error);
    });
    request.socket.setTimeout(this.#stallMsMax);
    await send(request, response, reply);
  }

  #internalErrorResponse(error: unknown): HttpResponse {
    this.#onInternalError(error);
    return {
      status: 500,
      body: 'the broker encountered an internal error; see the broker log for details\n',
    };
  }

  #routeResponse(request: IncomingMessage): HttpResponse {
    const { method, headers, socket } = request;
    if (method !== 'GET' && method !== 'HEAD') {
      return { status: 405, body: 'method not allowed; use GET or HEAD\n' };
    }
    if (headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0) {
      return { status: 413, body: 'the request must not have a body\n' };
    }
    const path = pathOf(request);
    const route = Object.hasOwn(this.#routes, path) ? this.#routes[path] : undefined;
    if (route === undefined) {
      return {
        status: 404,
        body: `path not found; available paths: ${Object.keys(this.#routes).join(', ')}\n`,
      };
    }
    const caller = callerOf(socket, headers.authorization);
    const isKnown = !caller.hasTls || caller.user !== undefined;
    try {
      if (route.isPublic ?? route.allows?.(caller) ?? isKnown) return route.reply();
      const body = 'access denied; provide the client certificate or token of an authorized user\n';
      return { status: 403, body };
    } catch (error) {
      if (error instanceof BellwetherError && error.retryable)
        return { status: 503, body: `${error.message}\n` };
      return this.#internalErrorResponse(error);
    }
  }
}

function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}

async function send(request: IncomingMessage, response: ServerResponse, reply: HttpResponse): Promise<void> {
  const { status, type = 'text/plain; charset=utf-8', headers, body } = reply;
  const bytes = typeof body === 'string' ? Buffer.from(body) : body;
  response.writeHead(status, {
    'content-type': type,
    ...(bytes instanceof Uint8Array && { 'content-length': bytes.length }),
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    // Close the connection after a client error, because the rest of the request is not read.
    ...(status >= 400 && status < 500 && { connection: 'close' }),
    ...(status === 405 && { allow: 'GET, HEAD' }),
    ...headers,
  });
  if (request.method === 'HEAD') response.end();
  else if (bytes instanceof Uint8Array) response.end(bytes);
  else await pipeline(Readable.from(bytes), response);
}

function requestOf(request: IncomingMessage, signal: AbortSignal): HttpRequest {
  const { method = '', url = '', headers, socket } = request;
  return {
    method,
    path: pathOf(request),
    query: new URLSearchParams(url.slice(pathOf(request).length)),
    headers,
    caller: callerOf(socket, headers.authorization),
    signal,
    async body(bytesMax) {
      if (Number(headers['content-length'] ?? 0) > bytesMax) return undefined;
      const chunks: Buffer[] = [];
      let bytes = 0;
      // Do not destroy the socket when the loop exits early. A client that sent an oversized body must still
      // receive the error response.
      const sent: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false });
      for await (const chunk of sent) {
        bytes += chunk.length;
        if (bytes > bytesMax) return undefined;
        chunks.push(chunk);
      }
      return Buffer.concat(chunks);
    },
  };
}

function callerOf(socket: Socket, authorization: string | undefined): HttpCaller {
  const user = socket instanceof TLSSocket ? userOfSocket(socket) : undefined;
  return {
    address: `${socket.remoteAddress ?? ''}:${String(socket.remotePort ?? 0)}`,
    hasTls: socket instanceof TLSSocket,
    ...(user !== undefined && { user }),
    ...(authorization !== undefined && { token: authorization.replace(/^Bearer +/i, '') }),
  };
}

function createNodeServer(tls: Tls | undefined, stallMsMax: number, reply: RequestListener): Server {
  const limits = {
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: stallMsMax,
    requestTimeout: stallMsMax,
    connectionsCheckingInterval: stallMsMax / 5,
    keepAliveTimeout: IDLE_MS_MAX,
  };
  if (tls === undefined) return createServer(limits, reply);
  return tls.server(
    'clients',
    (options) => createHttpsServer({ ...limits, ...options }, reply),
    (socket) => socket.destroy(),
  );
}
