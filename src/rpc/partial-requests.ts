/**
 * Limits the memory used by partially received requests. grpc-js buffers each partial request, up to the maximum
 * message size, for as long as the connection stays open.
 *
 * This module follows the gRPC framing (a flag, a 4-byte length and the message) of each stream and reports the
 * buffered bytes to `RequestMemory`. It also resets a stream that announces a larger message than its caller may send.
 */

import { constants, type Http2Server, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import type { ServiceDefinition } from '@grpc/grpc-js';
import { isRaftMethod } from './bounded-request.js';
import { MESSAGE_PREFIX_BYTES } from './direct/frames.js';
import {
  HANDSHAKE_BYTES_MAX,
  type PartialRequestLimits,
  type RequestHolder,
  RequestMemory,
} from './direct/request-memory.js';

/**
 * Maximum size of a unary Raft request on a connection whose peer has not been admitted. Such a request identifies the
 * sender itself. The limit has room for a full batch of vote requests.
 */
export const UNADMITTED_REQUEST_BYTES_MAX = 524_288;
/** Maximum size of a health check or reflection request. Those services have no limit on the number of fields. */
const STANDARD_SERVICE_BYTES_MAX = 65_536;

interface Connection {
  isAdmitted: boolean;
}

/** Tracks the buffered requests of one stream. */
class TrackedStream implements RequestHolder {
  readonly #stream: ServerHttp2Stream;
  readonly #memory: RequestMemory;
  readonly #connection: Connection;
  readonly #path: string;
  readonly #isRequestStream: boolean;
  #isAborted = false;
  /** Bytes received of the current message, including its prefix. */
  #partialBytes = 0;
  #messageBytes = 0;
  #isCompressed = false;
  #receivedBytes = 0;

  constructor(
    stream: ServerHttp2Stream,
    memory: RequestMemory,
    call: { readonly connection: Connection; readonly path: string; readonly isRequestStream: boolean },
  ) {
    this.#stream = stream;
    this.#memory = memory;
    this.#connection = call.connection;
    this.#path = call.path;
    this.#isRequestStream = call.isRequestStream;
  }

  get isAdmitted(): boolean {
    return this.#connection.isAdmitted;
  }

  take(chunk: Buffer): void {
    if (this.#isAborted || this.#stream.destroyed) return;
    for (let at = 0; at < chunk.length;) {
      if (this.#partialBytes < MESSAGE_PREFIX_BYTES) {
        this.#takePrefixByte(chunk[at++] ?? 0);
        if (this.#partialBytes < MESSAGE_PREFIX_BYTES) continue;
        if (!this.#isAllowed()) {
          this.#memory.release(this);
          this.abort();
          return;
        }
      }
      const leftBytes = MESSAGE_PREFIX_BYTES + this.#messageBytes - this.#partialBytes;
      const count = Math.min(chunk.length - at, leftBytes);
      at += count;
      this.#partialBytes = count === leftBytes ? 0 : this.#partialBytes + count;
      if (count === leftBytes && this.#isRequestStream) this.#memory.release(this);
    }
    this.#receivedBytes += chunk.length;
    // Unless the method takes a stream, grpc-js also buffers the complete request until the client half-closes.
    this.#memory.update(this, this.#isRequestStream ? this.#partialBytes : this.#receivedBytes);
  }

  abort(): void {
    this.#isAborted = true;
    this.#stream.pause();
    // Defer the reset, because Node is still reading from the HTTP/2 session during the 'data' event.
    setImmediate(() => this.#stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM));
  }

  #takePrefixByte(byte: number): void {
    if (this.#partialBytes === 0) this.#isCompressed = byte !== 0;
    this.#messageBytes = this.#partialBytes === 0 ? 0 : 256 * this.#messageBytes + byte;
    this.#partialBytes += 1;
  }

  /** Checks the announced message against the limits that are lower than the listener's maximum message size. */
  #isAllowed(): boolean {
    if (this.#path.startsWith('/grpc.')) return this.#messageBytes <= STANDARD_SERVICE_BYTES_MAX;
    if (this.isAdmitted || !isRaftMethod(this.#path)) return true;
    // Brokers never compress messages, and the size of a compressed message is unknown.
    if (this.#isCompressed) return false;
    return this.#messageBytes <= (this.#isRequestStream ? HANDSHAKE_BYTES_MAX : UNADMITTED_REQUEST_BYTES_MAX);
  }
}

export class PartialRequests {
  /** Shared with the listener's direct connections. */
  readonly memory: RequestMemory;
  readonly #connections = new WeakMap<Http2Session, Connection>();
  readonly #connectionsByAddress = new Map<string, Connection>();
  readonly #requestStreamPaths = new Set<string>();

  constructor(limits: PartialRequestLimits) {
    this.memory = new RequestMemory(limits);
  }

  /** Records which methods of a service take a stream of requests. */
  addService(definition: ServiceDefinition): void {
    for (const { path, requestStream } of Object.values(definition)) {
      if (requestStream) this.#requestStreamPaths.add(path);
    }
  }

  /** Marks a connection as coming from an admitted peer. `address` is the caller's address as grpc-js reports it. */
  admit(address: string): void {
    const connection = this.#connectionsByAddress.get(address);
    if (connection !== undefined) connection.isAdmitted = true;
  }

  /** Tracks the streams of a server. grpc-js still controls pausing and resuming. */
  watch(server: Http2Server): void {
    server.on('stream', (stream, headers) => {
      const { session } = stream;
      if (session === undefined) return;
      const path = headers[':path'] ?? '';
      const isRequestStream = this.#requestStreamPaths.has(path) || path.startsWith('/grpc.reflection.');
      const connection = this.#connectionOf(session);
      const tracked = new TrackedStream(stream, this.memory, { connection, path, isRequestStream });
      const release = (): void => this.memory.release(tracked);
      stream.on('data', (chunk: Buffer) => tracked.take(chunk));
      stream.on('close', release);
      if (!isRequestStream) stream.on('end', release);
    });
  }

  #connectionOf(session: Http2Session): Connection {
    const known = this.#connections.get(session);
    if (known !== undefined) return known;
    const connection = { isAdmitted: false };
    const address = `${session.socket.remoteAddress ?? ''}:${String(session.socket.remotePort)}`;
    this.#connections.set(session, connection);
    this.#connectionsByAddress.set(address, connection);
    session.once('close', () => {
      if (this.#connectionsByAddress.get(address) === connection) this.#connectionsByAddress.delete(address);
    });
    return connection;
  }
}
