/**
 * A connection from a Kafka client. Responses are sent in request order. As in Kafka, requests are processed one at
 * a time, except that consecutive Produce requests are processed concurrently.
 */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { BellwetherError } from '../errors/bellwether-error.js';
import { userOfSocket } from '../security/identity.js';
import type { Service } from '../service/service.js';
import { readWithSharedBuffer } from '../net/socket-reads.js';
import { METADATA, PRODUCE } from './protocol/apis.js';
import { ConnectionWrites } from './net/connection-writes.js';
import { FrameReader } from './net/frame-reader.js';
import type { ClientConnection, RequestContext } from './handlers/handler.js';
import { encodeResponse, decodeRequestBody, readRawSaslToken, readRequest, type Request } from './message.js';
import { MalformedMessageError } from './protocol/wire.js';

/** Maximum number of in-flight requests per connection. The broker stops reading from the socket at this limit. */
const IN_FLIGHT_REQUESTS_MAX = 1_000;

const LOOPBACK = /^(::ffff:)?127\.|^::1$/;

/**
 * A Produce request can start while requests with these API keys are in flight. Metadata is included because a
 * Metadata request can wait for a leader election.
 */
const NON_BLOCKING_API_KEYS: ReadonlySet<number> = new Set([PRODUCE.key, METADATA.key]);

export interface ConnectionEvents {
  /** Called after each socket read with the number of buffered request bytes that have not been processed yet. */
  onBuffered(bytes: number): void;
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
  readonly #events: ConnectionEvents;
  readonly #frames = new FrameReader();
  readonly #client: ClientConnection;
  readonly #closed = new AbortController();
  /** Responses that have not been sent yet, in request order. */
  readonly #responses: PendingResponse[] = [];
  /** Aborting this controller ends the current request's long poll early. */
  #interrupt = new AbortController();
  #isPausedByWrites = false;
  #isEnding = false;
  #unreadBytes = 0;
  /** Time of the client's last read or write, from `performance.now()`. */
  lastActiveMs = performance.now();

  constructor(socket: Socket, service: Service, events: ConnectionEvents) {
    this.#socket = socket;
    this.#events = events;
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
      software: { name: '', version: '' },
      leaderWaitFromMs: 0,
      end,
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
      events.onClosed();
    });
  }

  get isIdle(): boolean {
    return this.#responses.length === 0 && this.#frames.bufferedBytes === 0;
  }

  /** Whether a request has been partially received and no response is pending. */
  get hasPartialRequest(): boolean {
    return this.#responses.length === 0 && this.#frames.bufferedBytes > 0;
  }

  /**
   * Returns the number of response bytes that the client has not read. Updates `lastActiveMs` if that number has
   * changed since the previous call.
   */
  unreadBytes(nowMs: number): number {
    const { writableLength } = this.#socket;
    if (writableLength !== this.#unreadBytes) this.lastActiveMs = nowMs;
    this.#unreadBytes = writableLength;
    return writableLength;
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
    this.lastActiveMs = performance.now();
    try {
      this.#frames.take(chunk);
    } catch (error) {
      this.#closeOnError(error);
      return;
    }
    this.#processRequests();
    this.#events.onBuffered(this.#frames.bufferedBytes);
  }

  #pauseForWrites(isPaused: boolean): void {
    this.#isPausedByWrites = isPaused;
    if (!isPaused) this.#processRequests();
  }

  /**
   * Starts as many buffered requests as possible. Pauses the socket while a complete request is waiting to start.
   */
  #processRequests(): void {
    if (this.#isEnding || this.#socket.destroyed) return;
    try {
      for (let frame = this.#frames.first; frame !== undefined; frame = this.#frames.first) {
        const request = this.#client.sendsRawSaslTokens ? readRawSaslToken(frame) : readRequest(frame);
        if (!this.#canStart(request)) {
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
    this.#socket.resume();
  }

  /** Closes the connection without a response, as Kafka does for a malformed or unsupported request. */
  #closeOnError(error: unknown): void {
    if (!(error instanceof MalformedMessageError)) this.#events.onInternalError(error);
    this.destroy();
  }

  #canStart({ handler: { api } }: Request): boolean {
    if (this.#isPausedByWrites || this.#socket.writableNeedDrain) return false;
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
    const { api, handle } = request.handler;
    const pending: PendingResponse = { key: api.key, isReady: false, pieces: [], delivered: undefined };
    this.#responses.push(pending);
    if (api.key !== PRODUCE.key && this.#interrupt.signal.aborted) this.#interrupt = new AbortController();
    const { service, caller } = this.#client;
    const connection = this.#client;
    const message = decodeRequestBody(request);
    const context: RequestContext = {
      connection,
      service,
      caller,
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
        const response = await handle(message, context);
        if (response !== undefined) pending.pieces = encodeResponse(request, response);
        pending.isReady = true;
        this.#send();
      } catch (error) {
        // These are not internal errors: the credentials were revoked, or the broker cannot serve the request now.
        const isExpected =
          error instanceof BellwetherError && (error.reason === 'UNAUTHENTICATED' || error.retryable);
        if (!isExpected) this.#events.onInternalError(error);
        this.destroy();
      }
    })();
  }

  #send(): void {
    this.#socket.cork();
    for (let first = this.#responses[0]; first?.isReady === true; first = this.#responses[0]) {
      this.#responses.shift();
      const { pieces, delivered } = first;
      pieces.forEach((piece, nth) =>
        this.#socket.write(piece, nth === pieces.length - 1 ? delivered : undefined),
      );
    }
    this.#socket.uncork();
    if (this.#isEnding) this.end();
    else this.#processRequests();
  }
}
