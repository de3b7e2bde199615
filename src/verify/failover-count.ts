/** Counts the failovers of a topic's partitions during a verify run. */
import type { BellwetherClient } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';

export interface FailoverCount {
  readonly count: number;
  /** Stops counting. */
  stop(): Promise<void>;
}

/** Starts counting new failovers. If the leadership watch fails, later failovers are not counted. */
export function countFailovers(client: BellwetherClient, topic: string): FailoverCount {
  const stop = new AbortController();
  let count = 0;
  let lastSequence = 0;
  const watching = (async () => {
    for await (const { sequence, leader, previousLeader } of client.watchLeadership({
      topics: [topic],
      signal: stop.signal,
      timeoutMs: WATCH_TIMEOUT_MS,
    })) {
      // Skip duplicate events. The leadership watch sends a leader change again after the new leader's first write.
      if (sequence <= lastSequence) continue;
      lastSequence = sequence;
      if (previousLeader !== undefined && previousLeader !== leader) count += 1;
    }
  })().catch((error: unknown) => {
    if (!(error instanceof BellwetherError)) throw error;
  });
  return {
    get count() {
      return count;
    },
    async stop() {
      stop.abort();
      await watching;
    },
  };
}

/** Retry timeout of the leadership watch when no broker is reachable. */
const WATCH_TIMEOUT_MS = 60_000;
