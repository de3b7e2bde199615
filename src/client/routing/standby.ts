/**
 * Keeps a client that goes on writing connected to all brokers. After a failover it then needs no handshake with the next
 * leader, which takes a fifth of the gap, and more with TLS. A client that writes for a moment, or not at all, dials nobody.
 */
import { probe } from '../../wire/tcp-probe.js';
import type { Lifetime } from '../base/lifetime.js';

/** Pause between two looks at the connections, while the client writes. */
export const STANDBY_LOOK_MS = 200;

/** Longest wait for a broker to accept a connection, and then to answer. */
const GREETING_MS_MAX = 1_000;

/** Pause before a broker is tried again that listens and does not answer, as when it refuses the client's certificate. */
const REFUSED_PAUSE_MS = 10_000;

export interface StandbyContext {
  /** Addresses of the brokers to which the client has no connection. */
  unconnected(): readonly string[];
  /** Makes one cheap call. */
  greet(address: string, timeoutMs: number): Promise<unknown>;
}

export class Standby {
  readonly #lifetime: Lifetime;
  readonly #context: StandbyContext;
  /** Brokers that are being dialled, or left alone for a while. */
  readonly #taken = new Set<string>();
  #nextLookMs: number | undefined;

  constructor(lifetime: Lifetime, context: StandbyContext) {
    this.#lifetime = lifetime;
    this.#context = context;
  }

  /** To be called for each write. */
  writes(nowMs: number): void {
    this.#nextLookMs ??= nowMs + STANDBY_LOOK_MS;
    if (nowMs < this.#nextLookMs) return;
    this.#nextLookMs = nowMs + STANDBY_LOOK_MS;
    for (const address of this.#context.unconnected()) if (!this.#taken.has(address)) this.#dial(address);
  }

  /** A TCP probe goes first: gRPC's dial of an address that swallows packets would keep the process alive for minutes. */
  #dial(address: string): void {
    this.#taken.add(address);
    const release = (): void => void this.#taken.delete(address);
    const end = probe(address, GREETING_MS_MAX, (result) => {
      forget();
      if (result !== 'answered') release();
      else {
        this.#context
          .greet(address, GREETING_MS_MAX)
          .then(release, () => setTimeout(release, REFUSED_PAUSE_MS).unref());
      }
    });
    const forget = this.#lifetime.onClose(end);
  }
}
