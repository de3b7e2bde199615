/**
 * Computes the heartbeat timeout for a peer: a multiple of the longest recent silence from which the peer
 * recovered, clamped between two limits. The class is pure.
 *
 * A normally responsive peer is therefore suspected quickly, while a busy peer is not suspected for delays that its
 * load routinely causes. The estimate is a decaying peak, because stalls (garbage collection, a large batch, OS
 * scheduling) are rare and long. An estimate based on mean and deviation, as in TCP's retransmission timer
 * (Jacobson 1988) and Dynatune (arXiv 2507.15154), would forget one stall before the next. Using a clamped multiple
 * of the observed delay follows TigerBeetle's fault_detector.zig.
 */

import { LIMITS } from '../base/limits.js';

/**
 * Lower bound of the adaptive heartbeat timeout. On a lightly loaded cluster, the latest acknowledged heartbeat is
 * at most one interval old, and this bound tolerates two lost heartbeats.
 */
export const HEARTBEAT_TIMEOUT_MS_MIN = 150;
/** Heartbeat timeout for a peer that has no observed history yet. */
const HEARTBEAT_TIMEOUT_MS_INITIAL = 300;
/** The heartbeat timeout is at least this multiple of the longest recent silence that did not cause suspicion. */
export const HEARTBEAT_TIMEOUT_FACTOR = 2.5;
/** Half-life of the longest observed silence. */
export const SILENCE_HALF_LIFE_MS = 5_000;
/** The heartbeat timeout is at least this multiple of the longest recent silence that caused a false suspicion. */
export const FALSE_ALARM_FACTOR = 1.25;
/** Half-life of the longest silence that caused a false suspicion. */
export const FALSE_ALARM_HALF_LIFE_MS = 2_500;

export class AdaptiveTimeout {
  #peakMs: number = HEARTBEAT_TIMEOUT_MS_INITIAL / HEARTBEAT_TIMEOUT_FACTOR;
  #falseAlarmMs = 0;

  get ms(): number {
    const wantedMs = Math.max(
      HEARTBEAT_TIMEOUT_FACTOR * this.#peakMs,
      FALSE_ALARM_FACTOR * this.#falseAlarmMs,
    );
    return Math.min(LIMITS.heartbeatTimeoutMsMax, Math.max(HEARTBEAT_TIMEOUT_MS_MIN, wantedMs));
  }

  /** Decays the observed peaks by the elapsed time. Called on each heartbeat tick. */
  beat(intervalMs: number): void {
    this.#peakMs *= 2 ** (-intervalMs / SILENCE_HALF_LIFE_MS);
    this.#falseAlarmMs *= 2 ** (-intervalMs / FALSE_ALARM_HALF_LIFE_MS);
  }

  /**
   * Records a silence from which the peer recovered without being suspected. An ongoing silence is not recorded,
   * because the peer may have failed.
   */
  recordSilence(silentMs: number): void {
    this.#peakMs = Math.max(silentMs, this.#peakMs);
  }

  /**
   * Records that a suspected peer has recovered. If the silence was within the maximum timeout, the peer was only
   * slow, and the timeout rises so that a similar delay does not cause another election. The increase is small and
   * decays quickly, so that one brief pause does not slow down the detection of later failures.
   */
  recordFalseAlarm(silentMs: number): void {
    if (silentMs <= LIMITS.heartbeatTimeoutMsMax) this.#falseAlarmMs = Math.max(silentMs, this.#falseAlarmMs);
  }
}
