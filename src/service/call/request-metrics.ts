/** Records request counts and latencies for the broker's operations, for all protocols. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { GRPC_CODE } from '../../errors/error-table.js';
import type { CallBroker } from './call-broker.js';

/**
 * Operations excluded from the request latency histogram. Produce requests have their own latency metrics. The
 * remaining operations are long polls or streams.
 */
const UNTIMED: ReadonlySet<string> = new Set([
  'produce',
  'openProduceStream',
  'fetch',
  'fetchPartitions',
  'consume',
  'watchLeadership',
  'openGroupStream',
  'joinGroup',
  'syncGroup',
]);

const CODE_NAMES = new Map<number, string>(Object.entries(GRPC_CODE).map(([name, code]) => [code, name]));

/**
 * Placeholder error for counting unexpected exceptions in the request metrics. Clients receive these exceptions as
 * INTERNAL errors.
 */
const INTERNAL = new BellwetherError('INTERNAL', '');

/** Returns a wrapper that runs a request and records the status code and latency under the given operation name. */
export function withRequestMetrics(
  { metrics, clock }: CallBroker,
  operation: string,
): <T>(run: () => T | Promise<T>) => Promise<T> {
  const done = metrics.calls.of({ operation, code: 'OK' });
  const isTimed = !UNTIMED.has(operation);
  return async (run) => {
    const startMs = clock.monotonicMs();
    try {
      const result = await run();
      done.add();
      return result;
    } catch (error) {
      const { reason, row } = error instanceof BellwetherError ? error : INTERNAL;
      metrics.requestErrors.of({ reason }).add();
      metrics.calls.of({ operation, code: CODE_NAMES.get(row.code) ?? String(row.code) }).add();
      throw error;
    } finally {
      if (isTimed) metrics.callSeconds.observe(clock.monotonicMs() - startMs);
    }
  };
}
