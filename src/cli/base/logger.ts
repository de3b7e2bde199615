/** The broker's logger. Writes JSON lines to stderr with pino, at the level set by BELLWETHER_LOG. */

import { destination, pino } from 'pino';
import type { LogLevel } from '../../server/start-broker.js';

export type Log = (level: LogLevel, message: string, facts?: Readonly<Record<string, unknown>>) => void;

/**
 * Creates the logger for a broker process.
 *
 * @param broker - Broker ID to include in every log line.
 */
export function createLog(broker: string, level: LogLevel | 'silent'): Log {
  // Write synchronously so that the last lines before a crash are not lost.
  const logger = pino({ level, base: { broker } }, destination({ dest: 2, sync: true }));
  return (at, message, facts) => {
    logger[at](facts ?? {}, message);
  };
}
