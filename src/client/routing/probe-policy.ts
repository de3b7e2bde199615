/** Timing policy for probing other brokers when a leader is unresponsive. All functions are pure. */

/**
 * Time without a response after which other brokers are probed for a new leader, in milliseconds. A healthy broker
 * responds within a few milliseconds, and brokers need at least 150 ms to detect an unresponsive peer.
 */
export const PROBE_AFTER_MS = 100;

/**
 * Timer delay in milliseconds above which a missing response is attributed to local event loop lag instead of the
 * broker.
 */
export const EVENT_LOOP_LAG_MAX_MS = 20;

/** Maximum time by which a long poll delays the first probe, in milliseconds. */
export const LONG_POLL_PROBE_DELAY_MAX_MS = 1000;

/**
 * Maximum interval between probes for one partition, in milliseconds, unless the attempt's initial probe delay is
 * longer.
 */
export const PROBE_INTERVAL_MAX_MS = 250;

/**
 * Probe interval as a fraction of the time waited so far. It bounds the relative delay in finding the new leader.
 */
const PROBE_INTERVAL_FRACTION = 1 / 8;

/**
 * Timeout for one probe in milliseconds. A broker that knows of an election in progress waits for the result before
 * responding.
 */
export const PROBE_TIMEOUT_MS = 250;

/**
 * Time for which a write keeps waiting for a superseded leader that is still alive, in milliseconds. A leader that
 * has just transferred leadership is about to report the write's outcome.
 */
export const OLD_LEADER_GRACE_MS = 250;

/**
 * Returns the delay before the first probe, in milliseconds, for an attempt to which a healthy leader can take
 * `silentMs` to respond.
 */
export function firstProbeDelayMs(silentMs: number): number {
  return PROBE_AFTER_MS + Math.min(silentMs, LONG_POLL_PROBE_DELAY_MAX_MS);
}

/**
 * Returns the delay before the next probe, in milliseconds. `silentMs` is the time waited so far, and
 * `initialDelayMs` is the delay before the first probe.
 */
export function probeIntervalMs(silentMs: number, initialDelayMs: number): number {
  return Math.min(
    Math.max(silentMs * PROBE_INTERVAL_FRACTION, initialDelayMs / 2),
    Math.max(initialDelayMs, PROBE_INTERVAL_MAX_MS),
  );
}
