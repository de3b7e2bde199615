/**
 * A connection from a Kafka client. Responses are sent in request order. As in Kafka, requests are processed one at
 * a time, except that consecutive Produce requests are processed concurrently.
 */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { TaskScheduler } from '../base/task-scheduler.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { userOfSocket } from '../security/identity.js';
import type { Service } from '../service/service.js';
import { readWithSharedBuffer } from '../net/socket-reads.js';
import { METADATA, PRODUCE } from './protocol/apis.js';
import type { ConnectionMemory } from './net/connection-memory.js';
import { ConnectionWrites } from './net/connection-writes.js';
import { FetchSessions } from './net/fetch-sessions.js';
import { FrameReader } from './net/frame-reader.js';
import type { ClientConnection, RequestContext } from './handlers/handler.js';
import { encodeResponse, decodeRequestBody, readRawSaslToken, readRequest, type Request } from './message.js';
import type { Shape, ValueOf } from './protocol/schema.js';
import { MalformedMessageError, type Steps } from './protocol/wire.js';

/** Maximum number of in-flight requests per connection. The broker stops reading from the socket at this limit. */
const IN_FLIGHT_REQUESTS_MAX = 1_000;

/** Number of pipelined requests that a connection may start per scheduler turn. */
const TURN_REQUESTS = 16;

const LOOPBACK = /^(::ffff:)?127\.|^::1$/;

/**
 * A Produce request can start while requests with these API keys are in flight. Metadata is included because a
 * Metadata request can wait for a leader election.
 */
const NON_BLOCKING_API_KEYS: ReadonlySet<number> = new Set([PRODUCE.key, METADATA.key]);

export interface ConnectionHost {
  readonly memory: ConnectionMemory;
  readonly tasks: TaskScheduler;
  onClosed(): void;
  /** Called with an internal error, that is, an error that the client did not cause. */
  onInternalError(error: unknown): void;
}

interface PendingResponse {
  readonly key: number;
  isReady: boolean;
  pieces: readonly Uint8Array[];
  delivered: (() => void) | undefined;
}

export class Connection {
  readonly #socket: Socket;
  readonly #host: ConnectionHost;
  readonly #frames = new FrameReader();
  readonly #client: ClientConnection;
  readonly #closed = new AbortController();
  /** Responses that have not been sent yet, in request order. */
  readonly #responses: PendingResponse[] = [];
  /** Aborting this controller ends the current request's long poll early. */
  #interrupt = new AbortController();
  #isPausedByWrites = false;
  #isEnding = false;
  /** Number of reasons why the next request must not start yet. See `#holdRequests`. */
  #holds = 0;
  /** Number of requests that have started since the connection last took a scheduler turn or had no request left. */
  #turnRequests = 0;
  #unreadSinceMs = 0;
  /** Number of responses in the socket's send buffer whose records are charged to the `fetch` budget. */
  #unreadFetches = 0;
  /** Time of the client's last read or write, from `performance.now()`. */
  lastActiveMs = performance.now();

  constructor(socket: Socket, service: Service, host: ConnectionHost) {
    this.#socket = socket;
    this.#host = host;
    const user = socket instanceof TLSSocket ? userOfSocket(socket) : undefined;
    const caller = {
      address: `${socket.remoteAddress ?? ''}:${String(socket.remotePort ?? 0)}`,
      ...(user !== undefined && { user }),
    };
    const end = (): void => this.end();
    const writes = new ConnectionWrites(service, {
      get caller() {
        return client.caller;
      },
      get isFull() {
        return socket.writableNeedDrain;
      },
      pause: () => this.#pauseForWrites(true),
      resume: () => this.#pauseForWrites(false),
      end,
    });
    const client: ClientConnection = {
      service,
      caller,
      login: undefined,
      sendsRawSaslTokens: false,
      isPrivate: socket instanceof TLSSocket || LOOPBACK.test(socket.remoteAddress ?? ''),
      writes,
      fetchSessions: new FetchSessions(),
      software: { name: '', version: '' },
      leaderWaitFromMs: 0,
      end,
      holdRequests: () => this.#holdRequests(),
      onClosed: (listener) => {
        if (this.#closed.signal.aborted) listener();
        else this.#closed.signal.addEventListener('abort', listener);
      },
    };
    this.#client = client;
    socket.setNoDelay(true);
    readWithSharedBuffer(socket, (chunk) => this.#onData(chunk));
    socket.on('drain', () => {
      this.lastActiveMs = performance.now();
      writes.pace();
      this.#processRequests();
    });
    // Socket errors need no handling because a 'close' event always follows.
    socket.on('error', () => undefined);
    socket.once('close', () => {
      this.#closed.abort();
      this.#interrupt.abort();
      writes.lost();
      client.fetchSessions.close();
      host.memory.release(this);
      host.onClosed();
    });
  }

  get isIdle(): boolean {
    return this.#responses.length === 0 && this.#frames.bufferedBytes === 0;
  }

  /** Whether a request has been partially received and no response is pending. */
  get hasPartialRequest(): boolean {
    return this.#responses.length === 0 && this.#frames.bufferedBytes > 0;
  }

  /** Time since the client last read response bytes, or since its unread responses were written. */
  unreadMs(nowMs: number): number {
    return nowMs - this.#unreadSinceMs;
  }

  /** Stops accepting requests and closes the connection after all pending responses have been sent. */
  end(): void {
    this.#isEnding = true;
    if (this.#responses.length === 0) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #onData(chunk: Buffer): void {
    if (this.#isEnding) return;
    this.lastActiveMs = performance.now();
    try {
      this.#frames.take(chunk);
    } catch (error) {
      this.#closeOnError(error);
      return;
    }
    this.#processRequests();
  }

  #pauseForWrites(isPaused: boolean): void {
    this.#isPausedByWrites = isPaused;
    if (!isPaused) this.#processRequests();
  }

  /**
   * Starts as many buffered requests as possible. Pauses the socket while a complete request is waiting to start.
   */
  #processRequests(): void {
    this.#startRequests();
    if (!this.#socket.destroyed) this.#host.memory.setBuffered(this, this.#frames.bufferedBytes);
  }

  #startRequests(): void {
    if (this.#isEnding || this.#socket.destroyed) return;
    try {
      for (let frame = this.#frames.first; frame !== undefined; frame = this.#frames.first) {
        if (this.#socket.destroyed) return;
        const request = this.#client.sendsRawSaslTokens ? readRawSaslToken(frame) : readRequest(frame);
        if (!this.#canStart(request) || !this.#hasTurn()) {
          this.#socket.pause();
          return;
        }
        this.#frames.shift();
        this.#handle(request);
      }
    } catch (error) {
      this.#closeOnError(error);
      return;
    }
    this.#turnRequests = 0;
    this.#socket.resume();
  }

  /** Counts a request against the current scheduler turn. Returns false if the request must wait for the next turn. */
  #hasTurn(): boolean {
    const { tasks } = this.#host;
    this.#turnRequests += 1;
    if (this.#turnRequests <= TURN_REQUESTS) return true;
    this.#turnRequests = 0;
    const turn = tasks.turn('client', this.#client);
    void turn?.then(this.#holdRequests());
    return turn === undefined;
  }

  /** Keeps later requests from starting until the returned function is called. */
  #holdRequests(): () => void {
    this.#holds += 1;
    return () => {
      this.#holds -= 1;
      this.#processRequests();
    };
  }

  /** Runs the remaining steps of a long decoding or encoding, one per scheduler turn. */
  async #finish<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      await this.#host.tasks.turn('client', this.#client);
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  /** Closes the connection without a response, as Kafka does for a malformed or unsupported request. */
  #closeOnError(error: unknown): void {
    if (!(error instanceof MalformedMessageError)) this.#host.onInternalError(error);
    this.destroy();
  }

  #canStart({ handler: { api } }: Request): boolean {
    if (this.#holds > 0 || this.#isPausedByWrites || this.#socket.writableNeedDrain) return false;
    const last = this.#responses.at(-1);
    if (last === undefined) return true;
    if (api.key === PRODUCE.key && NON_BLOCKING_API_KEYS.has(last.key))
      return this.#responses.length < IN_FLIGHT_REQUESTS_MAX;
    // Interrupt a long poll only for a request with a different API key. Otherwise, pipelined Fetch requests would
    // interrupt each other indefinitely.
    if (api.key !== last.key) this.#interrupt.abort();
    return false;
  }

  #handle(request: Request): void {
    const { api } = request.handler;
    const pending: PendingResponse = { key: api.key, isReady: false, pieces: [], delivered: undefined };
    this.#responses.push(pending);
    if (api.key !== PRODUCE.key && this.#interrupt.signal.aborted) this.#interrupt = new AbortController();
    const { service, caller } = this.#client;
    const connection = this.#client;
    const context: RequestContext = {
      connection,
      service,
      caller,
      tasks: this.#host.tasks,
      version: request.requestedVersion,
      clientId: request.clientId,
      onDelivered: (listener: () => void) => {
        pending.delivered = listener;
      },
      signal: this.#closed.signal,
      interrupted: this.#interrupt.signal,
    };
    void (async () => {
      try {
        const response = await this.#decodeAndHandle(request, context);
        if (response !== undefined) {
          const encoding = encodeResponse(request, response);
          const step = encoding.next();
          pending.pieces = step.done === true ? step.value : await this.#finish(encoding);
        }
        pending.isReady = true;
        this.#send();
      } catch (error) {
        // These are not internal errors: the credentials were revoked, the broker cannot serve the request now, or the
        // client has disconnected.
        const isExpected =
          error instanceof BellwetherError &&
          (error.reason === 'UNAUTHENTICATED' || error.retryable || this.#socket.destroyed);
        if (isExpected) this.destroy();
        else this.#closeOnError(error);
      }
    })();
  }

  #decodeAndHandle(request: Request, context: RequestContext): ReturnType<Request['handler']['handle']> {
    const { handle } = request.handler;
    const decoding = decodeRequestBody(request);
    const step = decoding.next();
    if (step.done === true) return handle(step.value, context);
    const resume = this.#holdRequests();
    return this.#finish(decoding).then((message: ValueOf<Shape>) => {
      const response = handle(message, context);
      resume();
      return response;
    });
  }

  #send(): void {
    if (this.#socket.writableLength === 0) this.#unreadSinceMs = performance.now();
    this.#socket.cork();
    for (let first = this.#responses[0]; first?.isReady === true; first = this.#responses[0]) {
      this.#responses.shift();
      const { pieces, delivered } = first;
      if (delivered !== undefined) this.#unreadFetches += 1;
      const onWritten = (): void => {
        if (delivered !== undefined) this.#unreadFetches -= 1;
        delivered?.();
        this.#unreadSinceMs = performance.now();
        this.#chargeUnread();
      };
      pieces.forEach((piece, nth) =>
        this.#socket.write(piece, nth === pieces.length - 1 ? onWritten : undefined),
      );
    }
    this.#socket.uncork();
    this.#chargeUnread();
    if (this.#isEnding) this.end();
    else this.#processRequests();
  }

  #chargeUnread(): void {
    if (this.#socket.destroyed) return;
    this.#host.memory.setUnread(this, this.#socket.writableLength, this.#unreadFetches > 0);
  }
}
