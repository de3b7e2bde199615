/**
 * A connection from a Kafka client. Responses are sent in request order. As in Kafka, requests are processed one at
 * a time, except that consecutive Produce requests are processed concurrently.
 */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { BellwetherError } from '../errors/bellwether-error.js';
import { userOfSocket } from '../security/identity.js';
import type { Service } from '../service/service.js';
import { lendChunks } from '../net/socket-reads.js';
import { METADATA, PRODUCE } from './protocol/apis.js';
import { ConnectionWrites } from './net/connection-writes.js';
import { FrameReader } from './net/frame-reader.js';
import type { ClientConnection, RequestContext } from './handlers/handler.js';
import { framed, messageOf, readBareToken, readRequest, type Request } from './message.js';
import { MalformedMessageError } from './protocol/wire.js';

/** Maximum number of in-flight requests per connection. The broker stops reading from the socket at this limit. */
const UNANSWERED_MAX = 1_000;

const LOOPBACK = /^(::ffff:)?127\.|^::1$/;

/**
 * API keys of the in-flight requests that do not block a subsequent Produce request. Metadata is included because
 * it can wait for a leader election.
 */
const BEFORE_WRITES: ReadonlySet<number> = new Set([PRODUCE.key, METADATA.key]);

export interface ConnectionEvents {
  /** Called after each socket read with the number of buffered request bytes that have not been processed yet. */
  onHeld(bytes: number): void;
  onClosed(): void;
  /** Called with an internal error, that is, an error that the client did not cause. */
  onDefect(error: unknown): void;
}

interface Answer {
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
  readonly #answers: Answer[] = [];
  /** Aborted to end the long poll of the current request early. */
  #hurry = new AbortController();
  #isPausedByWrites = false;
  #isEnding = false;
  #unreadBytes = 0;
  /** Time at which the client last sent or read data, from `performance.now()`. */
  activeMs = performance.now();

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
      sendsBareTokens: false,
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
    lendChunks(socket, (chunk) => this.#take(chunk));
    socket.on('drain', () => {
      this.activeMs = performance.now();
      writes.pace();
      this.#next();
    });
    // Socket errors need no handling because a 'close' event always follows.
    socket.on('error', () => undefined);
    socket.once('close', () => {
      this.#closed.abort();
      this.#hurry.abort();
      writes.lost();
      events.onClosed();
    });
  }

  get isIdle(): boolean {
    return this.#answers.length === 0 && this.#frames.heldBytes === 0;
  }

  /** Whether a request has been partially received and no response is pending. */
  get isHalfSent(): boolean {
    return this.#answers.length === 0 && this.#frames.heldBytes > 0;
  }

  /**
   * Returns the number of response bytes that the client has not read. Updates `lastActiveMs` if that number has
   * changed since the previous call.
   */
  unreadBytes(nowMs: number): number {
    const { writableLength } = this.#socket;
    if (writableLength !== this.#unreadBytes) this.activeMs = nowMs;
    this.#unreadBytes = writableLength;
    return writableLength;
  }

  /** Stops accepting requests and closes the connection after all pending responses have been sent. */
  end(): void {
    this.#isEnding = true;
    if (this.#answers.length === 0) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  #take(chunk: Buffer): void {
    this.activeMs = performance.now();
    try {
      this.#frames.take(chunk);
    } catch (error) {
      this.#refuse(error);
      return;
    }
    this.#next();
    this.#events.onHeld(this.#frames.heldBytes);
  }

  #pauseForWrites(isPaused: boolean): void {
    this.#isPausedByWrites = isPaused;
    if (!isPaused) this.#next();
  }

  /**
   * Starts as many buffered requests as possible. Pauses the socket while a complete request is waiting to start.
   */
  #next(): void {
    if (this.#isEnding || this.#socket.destroyed) return;
    try {
      for (let frame = this.#frames.first; frame !== undefined; frame = this.#frames.first) {
        const request = this.#client.sendsBareTokens ? readBareToken(frame) : readRequest(frame);
        if (!this.#hasRoomFor(request)) {
          this.#socket.pause();
          return;
        }
        this.#frames.shift();
        this.#work(request);
      }
    } catch (error) {
      this.#refuse(error);
      return;
    }
    this.#socket.resume();
  }

  /** Closes the connection without a response, as Kafka does for a malformed or unsupported request. */
  #refuse(error: unknown): void {
    if (!(error instanceof MalformedMessageError)) this.#events.onDefect(error);
    this.destroy();
  }

  #hasRoomFor({ served: { api } }: Request): boolean {
    if (this.#isPausedByWrites || this.#socket.writableNeedDrain) return false;
    const last = this.#answers.at(-1);
    if (last === undefined) return true;
    if (api.key === PRODUCE.key && BEFORE_WRITES.has(last.key)) return this.#answers.length < UNANSWERED_MAX;
    // Only a request for a different API interrupts a long poll. Otherwise, pipelined Fetch requests would
    // interrupt each other indefinitely.
    if (api.key !== last.key) this.#hurry.abort();
    return false;
  }

  #work(request: Request): void {
    const { api, handle } = request.served;
    const answer: Answer = { key: api.key, isReady: false, pieces: [], delivered: undefined };
    this.#answers.push(answer);
    if (api.key !== PRODUCE.key && this.#hurry.signal.aborted) this.#hurry = new AbortController();
    const { service, caller } = this.#client;
    const connection = this.#client;
    const message = messageOf(request);
    const context: RequestContext = {
      connection,
      service,
      caller,
      version: request.asked,
      clientId: request.clientId,
      onDelivered: (listener: () => void) => {
        answer.delivered = listener;
      },
      signal: this.#closed.signal,
      hurried: this.#hurry.signal,
    };
    void (async () => {
      try {
        const response = await handle(message, context);
        if (response !== undefined) answer.pieces = framed(request, response);
        answer.isReady = true;
        this.#send();
      } catch (error) {
        // UNAUTHENTICATED is not an internal error: the connection's credentials were revoked during the request.
        const isOver = error instanceof BellwetherError && error.reason === 'UNAUTHENTICATED';
        if (!isOver) this.#events.onDefect(error);
        this.destroy();
      }
    })();
  }

  #send(): void {
    this.#socket.cork();
    for (let first = this.#answers[0]; first?.isReady === true; first = this.#answers[0]) {
      this.#answers.shift();
      const { pieces, delivered } = first;
      pieces.forEach((piece, nth) =>
        this.#socket.write(piece, nth === pieces.length - 1 ? delivered : undefined),
      );
    }
    this.#socket.uncork();
    if (this.#isEnding) this.end();
    else this.#next();
  }
}
