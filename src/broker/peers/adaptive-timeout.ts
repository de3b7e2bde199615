/**
 * How long a peer may be silent before it is suspected: a multiple of the longest silence that it was known to
 * come back from lately, between two limits. Pure.
 *
 * A quiet peer is suspected soon, and a busy one is not suspected for what its load makes it do anyway. The
 * measure is a peak that decays, as stalls (garbage collection, a large batch, the scheduler) are rare and long:
 * mean and deviation, as in TCP's retransmission timer (Jacobson 1988) and in Dynatune (arXiv 2507.15154), forget
 * them between two of them. The rule, a multiple of what is observed within limits, is that of TigerBeetle's
 * fault_detector.zig.
 */

import { LIMITS } from '../base/limits.js';

/**
 * A link without a confirmed heartbeat for this long is suspected: between the two, by how long the peer was
 * silent lately; see adaptive-timeout.ts. On a quiet cluster the newest confirmed heartbeat is one interval
 * old at most, and the lower limit allows for two that are lost.
 */
export const HEARTBEAT_TIMEOUT_MS_MIN = 150;
/** The timeout of a peer that is not known yet. */
const HEARTBEAT_TIMEOUT_MS_START = 300;
/** The timeout is this many times the longest silence that the peer has come back from, unsuspected. */
export const HEARTBEAT_TIMEOUT_FACTOR = 2.5;
/** Time in which that silence counts half. */
export const SILENCE_HALF_LIFE_MS = 5_000;
/** And this many times the longest silence for which it was suspected falsely. */
export const FALSE_ALARM_FACTOR = 1.25;
/** Time in which a false alarm counts half. */
export const FALSE_ALARM_HALF_LIFE_MS = 2_500;

export class AdaptiveTimeout {
  #peakMs: number = HEARTBEAT_TIMEOUT_MS_START / HEARTBEAT_TIMEOUT_FACTOR;
  #falseAlarmMs = 0;

  get ms(): number {
    const wantedMs = Math.max(
      HEARTBEAT_TIMEOUT_FACTOR * this.#peakMs,
      FALSE_ALARM_FACTOR * this.#falseAlarmMs,
    );
    return Math.min(LIMITS.heartbeatTimeoutMsMax, Math.max(HEARTBEAT_TIMEOUT_MS_MIN, wantedMs));
  }

  /** Called at each beat, with the time that has passed. */
  beat(intervalMs: number): void {
    this.#peakMs *= 2 ** (-intervalMs / SILENCE_HALF_LIFE_MS);
    this.#falseAlarmMs *= 2 ** (-intervalMs / FALSE_ALARM_HALF_LIFE_MS);
  }

  /**
   * The peer was silent, was not suspected, and has come back. A silence that still lasts says nothing: it may be
   * the last one.
   */
  cameBack(silentMs: number): void {
    this.#peakMs = Math.max(silentMs, this.#peakMs);
  }

  /**
   * The peer was suspected and has come back: it was slow and not gone, unless it was silent for longer than the
   * longest timeout. The same must not cost an election again soon. But no more is made of it than that: a process
   * that was stopped for a moment must not make every later loss take the longest timeout.
   */
  wasSuspected(silentMs: number): void {
    if (silentMs <= LIMITS.heartbeatTimeoutMsMax) this.#falseAlarmMs = Math.max(silentMs, this.#falseAlarmMs);
  }
}
