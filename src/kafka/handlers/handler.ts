/** What every handler of a request gets, and gives. */

import type { Login } from '../../service/auth/login.js';
import type { Caller } from '../../service/call/operation.js';
import type { Service } from '../../service/service.js';
import type { ConnectionWrites } from '../net/connection-writes.js';
import type { Api, Shape, ValueOf } from '../protocol/schema.js';

/** What a client has said of itself. */
export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
}

/** The connection that requests come by. */
export interface ClientConnection {
  readonly service: Service;
  /** Another one after a login. */
  caller: Caller;
  /** A login that has begun. */
  login: Login | undefined;
  /** The next frame is a message of the login, and nothing else. */
  sendsBareTokens: boolean;
  /** Nobody between the client and this broker can read what is sent. */
  readonly isPrivate: boolean;
  readonly writes: ConnectionWrites;
  software: ClientSoftware;
  /** From when on its questions for leaders may wait for elections again, by performance.now. */
  leaderWaitFromMs: number;
  /** To be closed once everything is answered. */
  end(): void;
  onClosed(listener: () => void): void;
}

export interface RequestContext extends Pick<ClientConnection, 'service' | 'caller'> {
  readonly connection: ClientConnection;
  readonly version: number;
  /** What the client calls itself. */
  readonly clientId: string;
  /** Aborted when the connection is gone. */
  readonly signal: AbortSignal;
  /** The same; and when another request waits for this one to end. */
  readonly hurried: AbortSignal;
  /** Sets the one function that is called once the answer has left this process, or cannot any more. */
  readonly onDelivered: (listener: () => void) => void;
}

/** Resolves with the answer; with undefined where there is to be none. When it rejects the connection is closed. */
export type Handler<Request extends Shape, Response extends Shape> = (
  request: ValueOf<Request>,
  context: RequestContext,
) => Promise<ValueOf<Response> | undefined> | ValueOf<Response>;

/** An API with what answers it. */
export interface Served<Request extends Shape = Shape, Response extends Shape = Shape> {
  readonly api: Api<Request, Response>;
  readonly handle: Handler<Request, Response>;
}

export function serve<Request extends Shape, Response extends Shape>(
  api: Api<Request, Response>,
  handle: Handler<Request, Response>,
): Served {
  return { api, handle } as unknown as Served;
}
