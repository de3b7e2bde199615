/** Types shared by all Kafka request handlers. */

import type { TaskScheduler } from '../../base/task-scheduler.js';
import type { Login } from '../../service/auth/login.js';
import type { Caller } from '../../service/call/operation.js';
import type { Service } from '../../service/service.js';
import type { ConnectionWrites } from '../net/connection-writes.js';
import type { FetchSessions } from '../net/fetch-sessions.js';
import type { Api, Shape, ValueOf } from '../protocol/schema.js';

/** The software name and version that a client reported in its ApiVersions request. */
export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
}

/** Per-connection state that is available to request handlers. */
export interface ClientConnection {
  readonly service: Service;
  /** Identity of the client. Replaced after successful SASL authentication. */
  caller: Caller;
  /** The SASL exchange in progress, if any. */
  login: Login | undefined;
  /** Whether the next frame is a raw SASL token without a Kafka request header (SaslHandshake v0). */
  sendsRawSaslTokens: boolean;
  /** Whether the connection is protected from eavesdropping, because it uses TLS or a loopback address. */
  readonly isPrivate: boolean;
  readonly writes: ConnectionWrites;
  readonly fetchSessions: FetchSessions;
  software: ClientSoftware;
  /**
   * End of this connection's backoff period, from `performance.now()`. Until this time, Metadata requests do not
   * wait for a leader election.
   */
  leaderWaitFromMs: number;
  /** Closes the connection after all pending responses have been sent. */
  end(): void;
  /** Keeps the connection's later requests from starting until the returned function is called. */
  holdRequests(): () => void;
  onClosed(listener: () => void): void;
}

export interface RequestContext extends Pick<ClientConnection, 'service' | 'caller'> {
  readonly connection: ClientConnection;
  readonly tasks: TaskScheduler;
  readonly version: number;
  /** The `client.id` from the request header. */
  readonly clientId: string;
  /** Aborted when the connection closes. */
  readonly signal: AbortSignal;
  /**
   * Signal that ends a long poll early. Aborted when the connection closes or when the current request blocks a
   * later request.
   */
  readonly interrupted: AbortSignal;
  /**
   * Sets the response completion listener, replacing any previous listener. The listener is called when the
   * response has been written to the socket or can no longer be sent.
   */
  readonly onDelivered: (listener: () => void) => void;
}

/**
 * Handles one request. Resolves with the response, or with undefined if the request gets no response. If the
 * promise rejects, the connection is closed.
 */
export type Handler<Request extends Shape, Response extends Shape> = (
  request: ValueOf<Request>,
  context: RequestContext,
) => Promise<ValueOf<Response> | undefined> | ValueOf<Response>;

/** A Kafka API definition and its request handler. */
export interface ApiHandler<Request extends Shape = Shape, Response extends Shape = Shape> {
  readonly api: Api<Request, Response>;
  readonly handle: Handler<Request, Response>;
}

export function serve<Request extends Shape, Response extends Shape>(
  api: Api<Request, Response>,
  handle: Handler<Request, Response>,
): ApiHandler {
  return { api, handle } as unknown as ApiHandler;
}
