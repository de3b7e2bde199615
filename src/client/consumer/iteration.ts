/** The one iteration that a consumer may have at a time, and its end. */
import { invalid } from './partition-state.js';
import { closedError } from '../base/lifetime.js';
import type { Lifetime } from '../base/lifetime.js';
import type { Session } from '../routing/session.js';

export class Iteration {
  readonly #session: Session;
  readonly #signal: AbortSignal | undefined;
  #lifetime: Lifetime | undefined;
  #isClosed = false;
  /** Those that wait for the end. */
  #ended: (() => void)[] = [];

  constructor(session: Session, signal: AbortSignal | undefined) {
    this.#session = session;
    this.#signal = signal;
  }

  /** @throws BellwetherError CLIENT_CLOSED; INVALID_REQUEST while one runs */
  begin(): Lifetime {
    if (this.#isClosed) throw closedError('consumer');
    if (this.#lifetime !== undefined) throw invalid('the consumer already has an active iterator', 'batches');
    this.#lifetime = this.#session.beginLifetime(this.#signal);
    return this.#lifetime;
  }

  /** To be called last of all. */
  end(): void {
    this.#lifetime?.close();
    this.#lifetime = undefined;
    for (const ended of this.#ended.splice(0)) ended();
  }

  /** Lets none begin any more. Resolves once the one that runs has ended. */
  close(): Promise<void> {
    this.#isClosed = true;
    if (this.#lifetime === undefined) return Promise.resolve();
    this.#lifetime.close();
    return new Promise((resolve) => this.#ended.push(resolve));
  }
}
