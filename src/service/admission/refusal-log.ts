/** Counts authentication and authorization failures, and logs at most one of them per second. */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { BrokerParts } from '../../broker/base/broker-options.js';
import type { Clock } from '../../broker/base/clock.js';

const PAUSE_MS = 1_000;

export interface RefusalContext {
  readonly clock: Clock;
  readonly log: BrokerParts['log'];
  readonly metrics: Pick<BrokerMetrics, 'denials' | 'loginFailures'>;
}

export class RefusalLog {
  readonly #context: RefusalContext;
  #toldMs = -Infinity;
  #untold = 0;

  constructor(context: RefusalContext) {
    this.#context = context;
  }

  /**
   * Records an authentication or authorization failure.
   *
   * @param address - The client's address.
   */
  note({ reason, message, metadata }: BellwetherError, address: string): void {
    const { clock, log, metrics } = this.#context;
    const { right } = metadata;
    if (right === undefined) metrics.loginFailures.add();
    else metrics.denials.of({ right }).add();
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#toldMs + PAUSE_MS) {
      this.#untold += 1;
      return;
    }
    log(`access denied: ${message}`, { reason, ...metadata, address, others: this.#untold }, 'info');
    this.#toldMs = nowMs;
    this.#untold = 0;
  }
}
