/** What the operator of a broker should see to: said at each start, and in its health for as long as it is so. */

import { type BrokerConfig, exposedListeners } from './broker-config.js';
import type { Tls } from '../security/tls.js';

/** Certificates that end sooner are told of. */
const DAYS_LEFT_MIN = 30;
const DAY_MS = 86_400_000;

export function securityWarnings(
  config: Omit<BrokerConfig, 'peers' | 'join'>,
  tls: Tls | undefined,
): string[] {
  const warnings: string[] = [];
  const exposed = exposedListeners(config);
  if (tls === undefined) {
    if (exposed.length > 0) {
      const where = exposed.join(', ');
      warnings.push(`other machines can reach ${where} without TLS: give it certificates with --tls-dir DIR`);
    }
    return warnings;
  }
  if (tls.allowsPlaintext) {
    const now = `${String(tls.plaintextCount)} connections at present`;
    warnings.push(`callers without TLS are let in, ${now}: leave out --allow-plaintext once all have moved`);
  }
  if (tls.problem !== undefined) warnings.push(`new certificates are not in force: ${tls.problem}`);
  if (tls.validUntilMs < Date.now() + DAYS_LEFT_MIN * DAY_MS) {
    const end = new Date(tls.validUntilMs).toISOString();
    warnings.push(`a certificate ends at ${end}: renew it, or its CA, in ${config.tlsDir ?? ''}`);
  }
  return warnings;
}
