/** The request context that is passed to every operation. All listeners use the same context type. */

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
  /**
   * Abort signal that fires when the client cancels the request or disconnects. The signal ends any long poll in
   * progress.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Registers a callback that runs when the response has been sent or the client has disconnected. Omit this option
   * if the response is not buffered.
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
   * Registers the `end` callback of a long-running request. `end` is called with an error if the caller's access is
   * revoked. Returns a function that removes the callback.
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
