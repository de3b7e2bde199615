/**
 * HTTP handler of the web console. It serves the static page and exposes SDK methods as `POST /console/api/METHOD`,
 * with the arguments in a JSON array.
 */

import type { BellwetherClient } from '../client/index.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import type { HttpResponse, HttpCaller, HttpRequest, Site } from '../http/http-server.js';
import type { ClusterMap } from '../service/cluster/cluster-map.js';
import { errorResponse, jsonResponse } from './responses.js';
import { ClientPool, type UserCredentials } from './clients.js';
import { download } from './download.js';
import { events } from './events.js';
import { checkHost, checkOrigin } from './guard.js';
import { parseJsonBody } from './json-body.js';
import { callMethod, isMethod } from './methods.js';
import { servePage } from './page.js';
import { requestToken, tokenCookie } from './token-cookie.js';

const API = '/console/api/';

/**
 * Maximum request body size of an API call. Large enough for a maximum-size record batch in hexadecimal encoding.
 */
const BODY_BYTES_MAX = 2_500_000;
/** Maximum body size of a login request. The limit is low because login requests are unauthenticated. */
const LOGIN_BYTES_MAX = 1_024;

/**
 * Time to live of a cached cluster map. All browser tabs of a user share the cached map, because building a map of
 * thousands of partitions is expensive.
 */
const MAP_AGE_MS_MAX = 50;

export interface Visitor {
  /** Name of the authenticated user, or undefined for an unauthenticated visitor. */
  readonly user: string | undefined;
  /** Whether the visitor may access cluster data. If false, the visitor can only load the page and log in. */
  readonly isAdmitted: boolean;
}

export interface ConsoleOptions {
  readonly broker: string;
  readonly version: string;
  readonly mayManage: boolean;
  /** Host names that are accepted in the Host header. IP addresses are always accepted. */
  readonly hosts: ReadonlySet<string>;
  readonly identify: (caller: HttpCaller) => Visitor;
  /** An unknown visitor is rejected only after the broker has caught up with the cluster metadata. */
  readonly metadataBarrier: { wait(goal: 'metadata'): Promise<void>; checkCaughtUp(): void };
  readonly map: (caller: HttpCaller) => Promise<ClusterMap>;
  /** Maps a broker's peer address to its advertised client address. */
  readonly clientAddress: (peerAddress: string) => string;
  /** Creates an SDK client that sends requests on behalf of a user. */
  readonly connect: (credentials: UserCredentials) => BellwetherClient;
  readonly onInternalError: (error: unknown) => void;
}

export class Console implements Pick<Site, 'reply'> {
  readonly #options: ConsoleOptions;
  readonly #clients: ClientPool;
  /** The cluster map most recently built for an event stream. */
  #map: { readonly of: string; readonly atMs: number; readonly made: Promise<ClusterMap> } | undefined;

  constructor(options: ConsoleOptions) {
    this.#options = options;
    this.#clients = new ClientPool(options.connect);
  }

  async reply(request: HttpRequest): Promise<HttpResponse> {
    const { path } = request;
    try {
      checkHost(request, this.#options.hosts);
      if (path.startsWith(API)) return await this.#handleApiRequest(request, path.slice(API.length));
    } catch (error) {
      if (request.signal.aborted) throw error;
      return errorResponse(error, this.#options.onInternalError);
    }
    if (!['GET', 'HEAD'].includes(request.method)) {
      return { status: 405, body: 'method not allowed: use GET or HEAD\n' };
    }
    if (!path.startsWith('/console/')) return { status: 302, headers: { location: '/console/' }, body: '' };
    return servePage(request);
  }

  /** Closes all SDK clients, which aborts their in-flight requests. */
  close(): void {
    this.#clients.close();
  }

  async #handleApiRequest(request: HttpRequest, name: string): Promise<HttpResponse> {
    checkOrigin(request);
    const caller = { ...request.caller, ...requestToken(request) };
    const visitor = await this.#identify(caller, ({ isAdmitted }) => isAdmitted || name === 'login');
    /** All unauthenticated callers share one anonymous client, including callers with an invalid token. */
    const credentials = visitor.user === undefined ? {} : caller;
    if (request.method === 'POST') return this.#handlePost(request, name, credentials, visitor);
    if (request.method !== 'GET') throw notFound(request);
    if (name === 'session') return jsonResponse(this.#session(visitor));
    this.#checkAdmitted(visitor);
    if (name === 'map') return jsonResponse(await this.#options.map(caller));
    if (name === 'events') return this.#events(request, caller, credentials);
    if (name === 'download')
      return this.#withClient(credentials, (client) => download(client, request.query));
    throw notFound(request);
  }

  async #handlePost(
    request: HttpRequest,
    name: string,
    credentials: UserCredentials,
    visitor: Visitor,
  ): Promise<HttpResponse> {
    if (name === 'login') return this.#login(request);
    if (name === 'logout') return jsonResponse({ result: null }, tokenCookie(request, undefined));
    if (!isMethod(name)) throw notFound(request);
    this.#checkAdmitted(visitor);
    return this.#withClient(credentials, async (client) => {
      const { mayManage, clientAddress } = this.#options;
      const args = await readArguments(request, BODY_BYTES_MAX);
      const result = await callMethod(client, { name, args, mayManage, clientAddress });
      return jsonResponse({ result: result ?? null });
    });
  }

  async #login(request: HttpRequest): Promise<HttpResponse> {
    const [token] = await readArguments(request, LOGIN_BYTES_MAX);
    const visitor =
      typeof token === 'string' &&
      (await this.#identify(
        { ...request.caller, token },
        ({ user, isAdmitted }) => user !== undefined && isAdmitted,
      ));
    if (visitor === false || visitor.user === undefined) {
      this.#options.metadataBarrier.checkCaughtUp();
      throw new BellwetherError('UNAUTHENTICATED', 'the token is invalid or has been revoked');
    }
    return jsonResponse({ result: this.#session(visitor) }, tokenCookie(request, token));
  }

  /** Identifies a visitor. If `isAccepted` rejects the result, waits for the broker to catch up and tries again. */
  async #identify(caller: HttpCaller, isAccepted: (visitor: Visitor) => boolean): Promise<Visitor> {
    const visitor = this.#options.identify(caller);
    if (isAccepted(visitor)) return visitor;
    await this.#options.metadataBarrier.wait('metadata');
    return this.#options.identify(caller);
  }

  #checkAdmitted({ user, isAdmitted }: Visitor): void {
    if (isAdmitted) return;
    this.#options.metadataBarrier.checkCaughtUp();
    if (user !== undefined) {
      throw new BellwetherError('PERMISSION_DENIED', `user ${user} has no permissions in this cluster`);
    }
    const message = 'authentication required: provide a valid token or client certificate';
    throw new BellwetherError('UNAUTHENTICATED', message);
  }

  #session({ user, isAdmitted }: Visitor) {
    const { mayManage, broker, version } = this.#options;
    return { user: user ?? null, mayManage, broker, version, needsToken: !isAdmitted };
  }

  #events(
    { query, headers, signal }: HttpRequest,
    caller: HttpCaller,
    credentials: UserCredentials,
  ): HttpResponse {
    const { client, release } = this.#clients.acquire(credentials, 'stream');
    if (signal.aborted) release();
    else signal.addEventListener('abort', release, { once: true });
    // When a browser reconnects, it sends the ID of the last event it received in the Last-Event-ID header.
    const after = headers['last-event-id'] ?? query.get('after') ?? undefined;
    const afterSequence = after === undefined ? undefined : Number(after);
    const map = (): Promise<ClusterMap> => this.#cachedMap(caller, credentials);
    return {
      status: 200,
      type: 'text/event-stream',
      body: events({ client, afterSequence, map, signal }),
    };
  }

  #cachedMap(caller: HttpCaller, { user, token }: UserCredentials): Promise<ClusterMap> {
    const of = JSON.stringify([user, token]);
    const atMs = performance.now();
    if (this.#map?.of !== of || atMs - this.#map.atMs > MAP_AGE_MS_MAX) {
      this.#map = { of, atMs, made: this.#options.map(caller) };
    }
    return this.#map.made;
  }

  async #withClient(
    credentials: UserCredentials,
    work: (client: BellwetherClient) => Promise<HttpResponse>,
  ): Promise<HttpResponse> {
    const { client, release } = this.#clients.acquire(credentials);
    try {
      return await work(client);
    } finally {
      release();
    }
  }
}

async function readArguments(request: HttpRequest, bytesMax: number): Promise<readonly unknown[]> {
  const body = await request.body(bytesMax);
  if (body === undefined) {
    const max = String(bytesMax);
    throw new BellwetherError(
      'INVALID_REQUEST',
      `the request body exceeds ${max} bytes: send less data per request`,
    );
  }
  const args = parseJsonBody(body);
  if (Array.isArray(args)) return args as readonly unknown[];
  throw new BellwetherError('INVALID_REQUEST', 'the request body must be a JSON array of method arguments');
}

function notFound({ method, path }: HttpRequest): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', `unknown console endpoint: ${method} ${path}`);
}
