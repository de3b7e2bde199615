/**
 * The listener for people and machines: plain HTTP, bounded in what a connection may send, take and hold. It knows nothing of
 * brokers: whoever makes it says what is at which path.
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
import { listenAt } from '../net/listen.js';
import { userOfSocket } from '../security/identity.js';
import type { Tls } from '../security/tls.js';

/** Connections at a time. A further one is closed, and so are those that do nothing. */
const CONNECTIONS_MAX = 100;
/** Of a request, with its path. A browser sends along the cookies of all that runs on this machine. */
const HEADER_BYTES_MAX = 16_384;
/** For a request to come whole, and for its sender to read a little more of the answer. */
const STALL_MS_MAX = 5_000;
/**
 * Stalls for which a connection may be silent before its request is whole. It ends without a word then: two, so that the
 * sender gets an answer first.
 */
const SILENT_STALLS_MAX = 2;
/** How long a connection may wait for its next request: longer than monitoring does. */
const IDLE_MS_MAX = 75_000;
/** For what a site works at, before it answers. */
const WORK_MS_MAX = 90_000;

export interface Answer {
  readonly status: number;
  /** Default: plain text. */
  readonly type?: string;
  /** Others than those of every answer, or instead of them. */
  readonly headers?: Readonly<Record<string, string>>;
  /** What comes bit by bit is sent so; it must not be silent for as long as a reader may be. */
  readonly body: string | Uint8Array | AsyncIterable<string>;
}

export interface HttpCaller {
  readonly address: string;
  /** Whether the connection is encrypted. */
  readonly hasTls: boolean;
  /** By its certificate. */
  readonly user?: string;
  /** Sent as `authorization: Bearer TOKEN`. */
  readonly token?: string;
}

/** What answers a GET. */
export interface Route {
  /** For everybody; else only for users, where the listener speaks TLS and so can tell who they are. */
  readonly isOpen?: boolean;
  /** Whether the caller has a right to it; undefined while rights do not hold. */
  readonly allows?: (caller: HttpCaller) => boolean | undefined;
  readonly answer: () => Answer;
}

/** By path. */
export type Routes = Readonly<Record<string, Route>>;

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly caller: HttpCaller;
  /** Aborted once nobody waits for the answer. */
  readonly signal: AbortSignal;
  /** What was sent with it; undefined where that is more than `bytesMax`. To be read once. */
  body(bytesMax: number): Promise<Buffer | undefined>;
}

/** Answers all that is asked at its paths, by any method. It says by itself who may ask. */
export interface Site {
  covers(path: string): boolean;
  answer(request: HttpRequest): Promise<Answer>;
}

export interface HttpServerOptions {
  readonly onDefect: (error: unknown) => void;
  /** Undefined: without TLS. */
  readonly tls?: Tls | undefined;
  /** Other bounds than those above. */
  readonly connectionsMax?: number;
  readonly stallMsMax?: number;
}

export class HttpServer {
  readonly #server: Server;
  readonly #onDefect: HttpServerOptions['onDefect'];
  readonly #stallMsMax: number;
  #routes: Routes;
  #site: Site | undefined;
  #connections = 0;

  constructor(routes: Routes, options: HttpServerOptions) {
    const { onDefect, tls, connectionsMax = CONNECTIONS_MAX, stallMsMax = STALL_MS_MAX } = options;
    this.#routes = routes;
    this.#onDefect = onDefect;
    this.#stallMsMax = stallMsMax;
    const server = makeServer(tls, stallMsMax, (request, response) => this.#answer(request, response));
    server.maxConnections = connectionsMax;
    server.timeout = stallMsMax * SILENT_STALLS_MAX;
    server.on('drop', () => server.closeIdleConnections());
    server.on('connection', (socket) => {
      this.#connections += 1;
      socket.once('close', () => {
        this.#connections -= 1;
      });
    });
    this.#server = server;
  }

  /** Connections that are open. */
  get connections(): number {
    return this.#connections;
  }

  /** As `listenAt`. */
  listen(address: string): Promise<number> {
    return listenAt(this.#server, address);
  }

  /** Other routes from now on, and a site beside them. */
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

  #answer(request: IncomingMessage, response: ServerResponse): void {
    request.socket.setTimeout(this.#stallMsMax);
    const site = this.#site?.covers(pathOf(request)) === true ? this.#site : undefined;
    const sent =
      site === undefined
        ? send(request, response, this.#answerTo(request))
        : this.#answerOf(site, request, response);
    // Whoever asked has gone, or does not read.
    sent.catch(() => response.destroy());
  }

  async #answerOf(site: Site, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const gone = new AbortController();
    response.once('close', () => gone.abort());
    request.socket.setTimeout(WORK_MS_MAX);
    const answer = await site.answer(requestOf(request, gone.signal)).catch((error: unknown) => {
      if (gone.signal.aborted) throw error;
      return this.#defect(error);
    });
    request.socket.setTimeout(this.#stallMsMax);
    await send(request, response, answer);
  }

  #defect(error: unknown): Answer {
    this.#onDefect(error);
    return { status: 500, body: 'the broker met a defect; its log has the details\n' };
  }

  #answerTo(request: IncomingMessage): Answer {
    const { method, headers, socket } = request;
    if (method !== 'GET' && method !== 'HEAD') {
      return { status: 405, body: 'only GET and HEAD are served here\n' };
    }
    if (headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0) {
      return { status: 413, body: 'a request has no body here\n' };
    }
    const path = pathOf(request);
    const route = Object.hasOwn(this.#routes, path) ? this.#routes[path] : undefined;
    if (route === undefined) {
      return {
        status: 404,
        body: `there is nothing at this path; try ${Object.keys(this.#routes).join(', ')}\n`,
      };
    }
    const caller = callerOf(socket, headers.authorization);
    const isKnown = !caller.hasTls || caller.user !== undefined;
    if (!(route.isOpen ?? route.allows?.(caller) ?? isKnown)) {
      const body = 'show the certificate, or the token, of a user of this cluster who may see this\n';
      return { status: 403, body };
    }
    try {
      return route.answer();
    } catch (error) {
      return this.#defect(error);
    }
  }
}

function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}

async function send(request: IncomingMessage, response: ServerResponse, answer: Answer): Promise<void> {
  const { status, type = 'text/plain; charset=utf-8', headers, body } = answer;
  const bytes = typeof body === 'string' ? Buffer.from(body) : body;
  response.writeHead(status, {
    'content-type': type,
    ...(bytes instanceof Uint8Array && { 'content-length': bytes.length }),
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    // Nobody reads what else comes of a request that was refused.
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
      // Whoever sends too much is told so: the connection must outlive the loop.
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

function makeServer(tls: Tls | undefined, stallMsMax: number, answer: RequestListener): Server {
  const bounds = {
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: stallMsMax,
    requestTimeout: stallMsMax,
    connectionsCheckingInterval: stallMsMax / 5,
    keepAliveTimeout: IDLE_MS_MAX,
  };
  if (tls === undefined) return createServer(bounds, answer);
  return tls.server(
    'clients',
    (options) => createHttpsServer({ ...bounds, ...options }, answer),
    (socket) => socket.destroy(),
  );
}
