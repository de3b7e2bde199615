/** Pool of SDK clients, one per console user. A client is created on demand and closed after an idle timeout. */

import type { BellwetherClient } from '../client/index.js';
import { BellwetherError } from '../errors/bellwether-error.js';

/** Maximum number of concurrent console users. */
const CLIENTS_MAX = 16;
/**
 * Maximum number of concurrent requests and event streams across all users. This limit is lower than the HTTP
 * listener's connection limit, so that health probes can still connect.
 */
const USES_MAX = 64;
/**
 * Maximum number of event streams. Each open browser tab uses one stream. This limit is lower than `USES_MAX`, so
 * that open tabs can still send requests.
 */
const STREAMS_MAX = 40;
/** Idle timeout of an SDK client. An open browser tab polls often enough to keep its client open. */
const IDLE_MS_MAX = 10_000;

/**
 * Credentials that the console presents to brokers on behalf of a user. If both fields are absent, the user is
 * anonymous.
 */
export interface UserCredentials {
  readonly user?: string;
  readonly token?: string;
}

export interface ClientLease {
  readonly client: BellwetherClient;
  /** Returns the client to the pool. Must be called when the client is no longer needed. */
  readonly release: () => void;
}

interface PooledClient {
  readonly client: BellwetherClient;
  uses: number;
  idle: NodeJS.Timeout | undefined;
}

export class ClientPool {
  readonly #open: (credentials: UserCredentials) => BellwetherClient;
  readonly #idleMsMax: number;
  /** Open clients, keyed by credentials, least recently used first. */
  readonly #clients = new Map<string, PooledClient>();
  #uses = 0;
  #streams = 0;

  constructor(open: (credentials: UserCredentials) => BellwetherClient, idleMsMax = IDLE_MS_MAX) {
    this.#open = open;
    this.#idleMsMax = idleMsMax;
  }

  get size(): number {
    return this.#clients.size;
  }

  /**
   * Acquires the user's client for one request or event stream, creating the client if necessary.
   * @throws BellwetherError TOO_MANY_STREAMS if the limit on users, requests or streams has been reached.
   */
  acquire({ user, token }: UserCredentials, use: 'request' | 'stream' = 'request'): ClientLease {
    const streams = use === 'stream' ? 1 : 0;
    if (this.#streams + streams > STREAMS_MAX) throw tooMany(`${String(STREAMS_MAX)} open pages`);
    if (this.#uses >= USES_MAX) throw tooMany(`${String(USES_MAX)} concurrent requests`);
    const credentials = { ...(user !== undefined && { user }), ...(token !== undefined && { token }) };
    const key = JSON.stringify(credentials);
    const pooled = this.#clients.get(key) ?? this.#create(credentials);
    this.#clients.delete(key);
    this.#clients.set(key, pooled);
    clearTimeout(pooled.idle);
    pooled.uses += 1;
    this.#uses += 1;
    this.#streams += streams;
    let isHeld = true;
    const release = (): void => {
      if (!isHeld) return;
      isHeld = false;
      pooled.uses -= 1;
      this.#uses -= 1;
      this.#streams -= streams;
      if (pooled.uses === 0) pooled.idle = setTimeout(() => this.#drop(key), this.#idleMsMax).unref();
    };
    return { client: pooled.client, release };
  }

  close(): void {
    for (const key of [...this.#clients.keys()]) this.#drop(key);
  }

  #create(credentials: UserCredentials): PooledClient {
    if (this.#clients.size >= CLIENTS_MAX) {
      const unused = [...this.#clients].find(([, { uses }]) => uses === 0);
      if (unused === undefined) throw tooMany(`${String(CLIENTS_MAX)} concurrent users`);
      this.#drop(unused[0]);
    }
    return { client: this.#open(credentials), uses: 0, idle: undefined };
  }

  #drop(key: string): void {
    const pooled = this.#clients.get(key);
    this.#clients.delete(key);
    clearTimeout(pooled?.idle);
    void pooled?.client.close();
  }
}

function tooMany(limit: string): BellwetherError {
  const message = `this broker's console has reached its limit of ${limit}: retry later or use the console of another broker`;
  return new BellwetherError('TOO_MANY_STREAMS', message);
}
