/** Adapts a bidirectional stream handler to a grpc-js handler with a bounded send buffer. */
import type { handleBidiStreamingCall, ServerDuplexStream } from '@grpc/grpc-js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { invariant } from '../base/invariant.js';
import { type AdapterOptions, statusOf, toClientError } from './adapt.js';
import { checkRequest } from './bounded-request.js';
import { callerOf, checkListener, type GrpcCaller } from './caller.js';

/**
 * The server side of a bidirectional gRPC stream.
 *
 * The client half-closes the stream when it has finished sending. The server can still send responses until it
 * calls `close()`. Either side can abort the stream with an error.
 */
export interface BidiStream<Req, Res> {
  readonly caller: GrpcCaller;
  /**
   * Sets the stream's only message listener. No messages and no half-close are delivered until the listener is set.
   * In the meantime, flow control applies backpressure to the client.
   */
  onMessage(listener: (message: Req) => void): void;
  /**
   * Sets the stream's only close listener. The listener is called exactly once, even if the stream has already
   * ended.
   *
   * The listener's error is undefined if the client half-closed the stream or the server closed it normally. The
   * error is CONNECTION_LOST if the client cancelled or disconnected. No more messages can be sent after
   * CONNECTION_LOST.
   */
  onClosed(listener: (error: BellwetherError | undefined) => void): void;
  /**
   * Queues a message of `sizeBytes` bytes. Returns false if the stream is closed. If the message would make the
   * send buffer exceed `sendBufferBytesMax`, closes the stream because the client is reading too slowly.
   */
  send(message: Res, sizeBytes: number): boolean;
  /** Returns the number of queued bytes that have not been written to the connection. */
  bufferedBytes(): number;
  /**
   * Sets the stream's only sent listener. The listener is called each time a message leaves the send buffer and is
   * written to the connection.
   */
  onSent(listener: () => void): void;
  /** Pauses message delivery until `resume()` is called. Pausing applies backpressure to the client. */
  pause(): void;
  resume(): void;
  /**
   * Sends the queued messages and then closes the stream with status OK or the given error. Subsequent calls have
   * no effect.
   */
  close(error?: BellwetherError): void;
}

export interface BidiOptions extends AdapterOptions {
  /** Maximum number of bytes in the send buffer of one stream. */
  readonly sendBufferBytesMax: number;
}

/**
 * Adapts a bidirectional streaming method.
 *
 * An exception from the handler or its listeners closes the stream. A `BellwetherError` is sent to the client
 * unchanged. Any other error is passed to `onInternalError` and sent as INTERNAL.
 */
export function adaptBidi<Req, Res>(
  handler: (stream: BidiStream<Req, Res>) => void | Promise<void>,
  options: BidiOptions,
): handleBidiStreamingCall<Req, Res> {
  return (call) => {
    const stream = new ServerStream(call, options);
    const start = async (): Promise<void> => {
      checkListener(call, options);
      await handler(stream);
    };
    start().catch((error: unknown) => {
      stream.close(toClientError(error, options.onInternalError));
    });
  };
}

class ServerStream<Req, Res> implements BidiStream<Req, Res> {
  readonly caller: GrpcCaller;
  readonly #call: ServerDuplexStream<Req, Res>;
  readonly #options: BidiOptions;
  /** Whether sending is no longer possible, because the server closed the stream or the call was cancelled. */
  #closed = false;
  #bufferedBytes = 0;
  /** The result of the stream, or undefined until it ends. */
  #ending: { readonly error: BellwetherError | undefined } | undefined;
  #messageListener: ((message: Req) => void) | undefined;
  #sentListener: () => void = () => undefined;
  #closedListener: ((error: BellwetherError | undefined) => void) | undefined;

  constructor(call: ServerDuplexStream<Req, Res>, options: BidiOptions) {
    this.#call = call;
    this.#options = options;
    this.caller = callerOf(call, options);
    call.on('end', () => {
      this.#end(undefined);
    });
    // After a cancellation, grpc-js calls no write callback and emits no 'drain' event (grpc-node #2385), so
    // 'cancelled' is the only notification. grpc-js also emits 'cancelled' after a normal close. In that case,
    // `#end` has no effect.
    call.on('cancelled', () => {
      this.#onDisconnected('the client cancelled the stream, or the connection was lost');
    });
    // `close()` intentionally emits an 'error' event, which would crash the process without a listener.
    call.on('error', (error: Error) => {
      if (!this.#closed) this.#onDisconnected(error.message);
    });
  }

  onMessage(listener: (message: Req) => void): void {
    invariant(this.#messageListener === undefined, 'a stream must have only one message listener');
    this.#messageListener = listener;
    this.#call.on('data', (message: Req) => {
      if (this.#closed) return;
      this.#guard(() => {
        checkRequest(message);
        listener(message);
      });
    });
  }

  onClosed(listener: (error: BellwetherError | undefined) => void): void {
    invariant(this.#closedListener === undefined, 'a stream must have only one close listener');
    this.#closedListener = listener;
    this.#notifyClosed();
  }

  send(message: Res, sizeBytes: number): boolean {
    if (this.#closed) return false;
    if (this.#bufferedBytes + sizeBytes > this.#options.sendBufferBytesMax) {
      this.close(sendBufferExceeded(this.#bufferedBytes, sizeBytes, this.#options.sendBufferBytesMax));
      return false;
    }
    this.#bufferedBytes += sizeBytes;
    this.#call.write(message, () => {
      this.#bufferedBytes -= sizeBytes;
      if (!this.#closed) this.#guard(this.#sentListener);
    });
    return true;
  }

  onSent(listener: () => void): void {
    this.#sentListener = listener;
  }

  bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  pause(): void {
    this.#call.pause();
  }

  resume(): void {
    this.#call.resume();
  }

  close(error?: BellwetherError): void {
    if (this.#closed) return;
    this.#closed = true;
    // grpc-js converts an 'error' event on a server call into the call's status. `end()` sends status OK.
    if (error === undefined) this.#call.end();
    else this.#call.emit('error', Object.assign(new Error(error.message), statusOf(error, this.#options)));
    // Read and discard any further messages. Otherwise the client would stay blocked by flow control.
    this.#call.resume();
    this.#end(error);
  }

  /** Ends the stream with CONNECTION_LOST after the client has cancelled or disconnected. */
  #onDisconnected(text: string): void {
    this.#closed = true;
    this.#end(new BellwetherError('CONNECTION_LOST', text));
  }

  #end(error: BellwetherError | undefined): void {
    if (this.#ending !== undefined) return;
    this.#ending = { error };
    this.#notifyClosed();
  }

  #notifyClosed(): void {
    const [ending, listener] = [this.#ending, this.#closedListener];
    if (ending === undefined || listener === undefined) return;
    this.#guard(() => {
      listener(ending.error);
    });
  }

  #guard(listener: () => void): void {
    try {
      listener();
    } catch (error) {
      this.close(toClientError(error, this.#options.onInternalError));
    }
  }
}

function sendBufferExceeded(bufferedBytes: number, sizeBytes: number, maxBytes: number): BellwetherError {
  return new BellwetherError(
    'CONNECTION_LOST',
    `the client is reading too slowly: ${String(bufferedBytes)} bytes are buffered, and adding ${String(sizeBytes)} bytes would exceed the send buffer limit of ${String(maxBytes)} bytes`,
    {
      metadata: {
        buffered_bytes: String(bufferedBytes),
        size_bytes: String(sizeBytes),
        max_bytes: String(maxBytes),
      },
    },
  );
}
