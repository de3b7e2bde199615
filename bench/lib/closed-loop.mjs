/** A closed-loop load generator, which keeps a fixed number of calls in flight. */
import { Latencies } from './stats.mjs';

/**
 * Keeps `inFlight` calls in flight for `seconds`, and counts the calls that complete within that time.
 *
 * In a closed loop, a slow response delays the next request. The latencies therefore describe a fixed number of
 * concurrent callers, not a fixed arrival rate.
 *
 * @param {object} options
 * @param {number} options.inFlight
 * @param {number} options.seconds
 * @param {() => Promise<unknown>} options.call
 */
export async function closedLoop({ inFlight, seconds, call }) {
  const latencies = new Latencies();
  const startMs = performance.now();
  const endMs = startMs + seconds * 1000;
  const caller = async () => {
    for (let beforeMs = startMs; beforeMs < endMs;) {
      await call();
      const afterMs = performance.now();
      if (afterMs <= endMs) latencies.add(afterMs - beforeMs);
      beforeMs = afterMs;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
  const { figures } = latencies;
  return { calls_per_second: figures.samples / seconds, ...figures };
}
