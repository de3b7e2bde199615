/** Timing policy for probing other brokers when a leader is unresponsive. All functions are pure. */

/**
 * Default probe delay in milliseconds. If no response arrives within this time, the client probes other brokers for
 * a new leader. A healthy broker responds within a few milliseconds, and brokers need at least 150 ms to detect an
 * unresponsive peer.
 */
export const PROBE_AFTER_MS = 100;

/**
 * Maximum tolerated event loop lag in milliseconds. If the timer fires later than this, a missing response is
 * attributed to the client instead of the broker.
 */
export const EVENT_LOOP_LAG_MAX_MS = 20;

/** Maximum extra delay that a long poll adds before the first probe, in milliseconds. */
export const LONG_POLL_PROBE_DELAY_MAX_MS = 1000;

/**
 * Maximum interval between probes for one partition, in milliseconds. If an attempt's initial probe delay is
 * longer, that delay is the maximum instead.
 */
export const PROBE_INTERVAL_MAX_MS = 250;

/**
 * Probe interval as a fraction of the time already waited. The delay in detecting a new leader is therefore small
 * relative to the total wait.
 */
const PROBE_INTERVAL_FRACTION = 1 / 8;

/**
 * Timeout for one probe in milliseconds. If an election is in progress, the probed broker waits for the election
 * result before responding.
 */
export const PROBE_TIMEOUT_MS = 250;

/**
 * Grace period in milliseconds for a write to a superseded leader that is still alive. After a leadership transfer,
 * the old leader normally reports the write's outcome within this time.
 */
export const OLD_LEADER_GRACE_MS = 250;

/**
 * Returns the delay before an attempt's first probe, in milliseconds. `silentMs` is the maximum expected response
 * time of a healthy leader.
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
