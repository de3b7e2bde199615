/**
 * Keeps standby connections to all brokers while a client is writing. After a failover, the client then needs no
 * handshake with the new leader, which would account for a fifth of the write outage, and more with TLS. Clients
 * that write only briefly or not at all open no standby connections.
 */
import { probe } from '../../wire/tcp-probe.js';
import type { Lifetime } from '../base/lifetime.js';

/** Interval between checks of the standby connections while the client is writing, in milliseconds. */
export const STANDBY_CHECK_INTERVAL_MS = 200;

/** Timeout for the TCP probe, and separately for the warm-up request, in milliseconds. */
const WARM_UP_TIMEOUT_MS = 1_000;

/**
 * Backoff after a broker accepts the TCP connection but fails the request, for example by rejecting the client
 * certificate.
 */
const FAILURE_BACKOFF_MS = 10_000;

export interface StandbyContext {
  /** Returns the addresses of the brokers to which the client is not connected. */
  unconnected(): readonly string[];
  /** Sends a cheap request to establish the connection. */
  warmUp(address: string, timeoutMs: number): Promise<unknown>;
}

export class Standby {
  readonly #lifetime: Lifetime;
  readonly #context: StandbyContext;
  /** Addresses that are being connected to or are in backoff. */
  readonly #pending = new Set<string>();
  #nextCheckMs: number | undefined;

  constructor(lifetime: Lifetime, context: StandbyContext) {
    this.#lifetime = lifetime;
    this.#context = context;
  }

  /** Records a write, and opens any missing standby connections if a check is due. */
  onWrite(nowMs: number): void {
    this.#nextCheckMs ??= nowMs + STANDBY_CHECK_INTERVAL_MS;
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + STANDBY_CHECK_INTERVAL_MS;
    for (const address of this.#context.unconnected()) if (!this.#pending.has(address)) this.#dial(address);
  }

  /**
   * Connects to a broker. Starts with a TCP probe, because a gRPC connection attempt to an address that drops
   * packets would keep the process alive for minutes.
   */
  #dial(address: string): void {
    this.#pending.add(address);
    const release = (): void => void this.#pending.delete(address);
    const end = probe(address, WARM_UP_TIMEOUT_MS, (result) => {
      unregister();
      if (result !== 'answered') release();
      else {
        this.#context
          .warmUp(address, WARM_UP_TIMEOUT_MS)
          .then(release, () => setTimeout(release, FAILURE_BACKOFF_MS).unref());
      }
    });
    const unregister = this.#lifetime.onClose(end);
  }
}
