/** The request context that every operation receives, regardless of the listener that the request arrived on. */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { Access, Credentials } from './access.js';
import type { AdvertisedListeners } from './advertised-listeners.js';
import type { ClientState } from '../admission/client-state.js';

/** The credentials and address of the client that sent a request. */
export interface Caller extends Credentials {
  /** The client's HOST:PORT, or a descriptive name. */
  readonly address: string;
}

export interface CallOptions {
  /** Maximum time that the operation may take. */
  readonly timeoutMs: number;
  /** Aborted when the client cancels the request or disconnects. This ends a long poll. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Registers a callback for when the response has been sent or the client has disconnected. Omit it if the
   * response is not buffered.
   */
  readonly onDelivered?: ((listener: () => void) => void) | undefined;
}

/** The context of one request. */
export interface Call extends CallOptions {
  readonly caller: Caller;
  readonly clientState: ClientState;
  /** The broker addresses to advertise to this caller. */
  readonly advertisedListeners: AdvertisedListeners;
  /**
   * The caller's permissions, for per-resource checks and for filtering results. The operation's authorization rule
   * has already passed.
   */
  readonly access: Access;
  /**
   * Registers a callback for long-running requests: `end` is called with the error if the caller loses
   * authorization for the request. Returns a function that removes the callback.
   */
  readonly onAccessRevoked: (end: (error: BellwetherError) => void) => () => void;
}

/** Identifies a partition in a request. */
export interface PartitionRef {
  readonly topic: string;
  readonly partition: number;
  /**
   * Expected topic ID. The request is rejected if the topic has a different ID. If empty or omitted, only the name
   * is matched.
   */
  readonly topicId?: string | undefined;
}
