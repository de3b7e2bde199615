/** Counts authentication and authorization failures. Logging is rate-limited to one failure per second. */

import type { BellwetherError } from '../../errors/bellwether-error.js';
import type { BrokerMetrics } from '../../metrics/broker-metrics.js';
import type { BrokerDependencies } from '../../broker/base/broker-options.js';
import type { Clock } from '../../broker/base/clock.js';

const LOG_INTERVAL_MS = 1_000;

export interface AccessDenialContext {
  readonly clock: Clock;
  readonly log: BrokerDependencies['log'];
  readonly metrics: Pick<BrokerMetrics, 'denials' | 'loginFailures'>;
}

export class AccessDenialLog {
  readonly #context: AccessDenialContext;
  #loggedMs = -Infinity;
  #suppressed = 0;

  constructor(context: AccessDenialContext) {
    this.#context = context;
  }

  /**
   * Records an authentication or authorization failure.
   *
   * @param address - The client's address.
   */
  record({ reason, message, metadata }: BellwetherError, address: string): void {
    const { clock, log, metrics } = this.#context;
    const { right } = metadata;
    if (right === undefined) metrics.loginFailures.add();
    else metrics.denials.of({ right }).add();
    const nowMs = clock.monotonicMs();
    if (nowMs < this.#loggedMs + LOG_INTERVAL_MS) {
      this.#suppressed += 1;
      return;
    }
    log(`access denied: ${message}`, { reason, ...metadata, address, others: this.#suppressed }, 'info');
    this.#loggedMs = nowMs;
    this.#suppressed = 0;
  }
}
