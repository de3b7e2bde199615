/** Counts and times the operations of a broker, whichever protocol a call came by. */

import { BellwetherError } from '../../errors/bellwether-error.js';
import { GRPC_CODE } from '../../errors/error-table.js';
import type { CallBroker } from './call-broker.js';

/** Writes have times of their own, and these last for as long as somebody waits, or reads. */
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

/** What a client is told of a defect. */
const INTERNAL = new BellwetherError('INTERNAL', '');

/** What runs the calls of one operation, and takes in how each ends. */
export function measured(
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
      metrics.refusals.of({ reason }).add();
      metrics.calls.of({ operation, code: CODE_NAMES.get(row.code) ?? String(row.code) }).add();
      throw error;
    } finally {
      if (isTimed) metrics.callSeconds.observe(clock.monotonicMs() - startMs);
    }
  };
}
