/** What every operation of a broker is called with, whichever listener the call came in by. */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { Access, Shown } from './access.js';
import type { Reach } from './reach.js';
import type { ClientState } from '../admission/client-state.js';

/** The caller of an operation. */
export interface Caller extends Shown {
  /** Where the call comes from: HOST:PORT, or a name. */
  readonly address: string;
}

export interface CallOptions {
  /** How long the operation may take. */
  readonly timeoutMs: number;
  /** Aborted once nobody waits for the result: a long poll ends then. */
  readonly signal?: AbortSignal | undefined;
  /** Calls back once the answer has left this process, or its client is gone. Left out: the answer waits nowhere. */
  readonly onDelivered?: ((listener: () => void) => void) | undefined;
}

/** What an operation knows of its call. */
export interface Call extends CallOptions {
  readonly caller: Caller;
  readonly clientState: ClientState;
  /** Where the caller reaches the brokers. */
  readonly reach: Reach;
  /** What of it the caller may see, and do. That it may call at all was checked before. */
  readonly access: Access;
  /**
   * For what goes on after the call was taken: `end` is called with the error once the caller has lost the right to it.
   * Returns what ends the watch.
   */
  readonly whenRefused: (end: (error: BellwetherError) => void) => () => void;
}

/** Names a partition in a request. */
export interface PartitionRef {
  readonly topic: string;
  readonly partition: number;
  /** Identity of the topic that is meant; any other is refused. Empty or left out: whichever has the name. */
  readonly topicId?: string | undefined;
}
