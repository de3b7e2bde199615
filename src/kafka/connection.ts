/**
 * One connection of a Kafka client. Answers leave in the order of the requests. Requests are worked on one after the
 * other, as in Kafka, but for writes: those that follow each other are all under way at once.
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
import type { ClientConnection } from './handlers/handler.js';
import { framed, messageOf, readBareToken, readRequest, type Request } from './message.js';
import { MalformedMessageError } from './protocol/wire.js';

/** Requests of one connection without an answer: it is read no further with more. */
const UNANSWERED_MAX = 1_000;

const LOOPBACK = /^(::ffff:)?127\.|^::1$/;

/** Behind these writes are begun before the answer is there. Metadata may wait for an election. */
const BEFORE_WRITES: ReadonlySet<number> = new Set([PRODUCE.key, METADATA.key]);

export interface ConnectionEvents {
  /** Bytes of a request that is not complete. */
  onHeld(bytes: number): void;
  onClosed(): void;
  /** Something went wrong that no client could be to blame for. */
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
  /** Oldest first. */
  readonly #answers: Answer[] = [];
  /** Ends the wait of the request that is worked on. */
  #hurry = new AbortController();
  #isPausedByWrites = false;
  #isEnding = false;
  #unreadBytes = 0;
  /** When the client last sent or read something, by performance.now. */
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
    // Whatever it is, "close" follows.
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

  /** True while a request has come in part. */
  get isHalfSent(): boolean {
    return this.#answers.length === 0 && this.#frames.heldBytes > 0;
  }

  /** Looks how much the client has read. @returns Bytes of answers that it has not read */
  unreadBytes(nowMs: number): number {
    const { writableLength } = this.#socket;
    if (writableLength !== this.#unreadBytes) this.activeMs = nowMs;
    this.#unreadBytes = writableLength;
    return writableLength;
  }

  /** Takes no more requests, and closes once everything is answered. */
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

  /** Takes on what may be, and reads on only while no whole request waits. */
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

  /** As in Kafka, there is no answer to what is not served. */
  #refuse(error: unknown): void {
    if (!(error instanceof MalformedMessageError)) this.#events.onDefect(error);
    this.destroy();
  }

  #hasRoomFor({ served: { api } }: Request): boolean {
    if (this.#isPausedByWrites || this.#socket.writableNeedDrain) return false;
    const last = this.#answers.at(-1);
    if (last === undefined) return true;
    if (api.key === PRODUCE.key && BEFORE_WRITES.has(last.key)) return this.#answers.length < UNANSWERED_MAX;
    // Polls that follow each other would hurry each other for ever.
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
    const context = {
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
        // The login that the request came by was ended meanwhile.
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
