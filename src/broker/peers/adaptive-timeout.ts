/**
 * Computes the adaptive heartbeat timeout for a peer. The timeout is a multiple of the peer's longest recent
 * heartbeat gap, clamped between a minimum and a maximum. The class performs no I/O and reads no clock.
 *
 * The failure of a normally responsive peer is detected quickly, while the routine delays of a busy peer are
 * tolerated. The estimate is a decaying peak, because stalls (garbage collection, a large batch, OS scheduling) are
 * rare and long. An estimate based on mean and deviation, as in TCP's retransmission timer (Jacobson 1988) and
 * Dynatune (arXiv 2507.15154), would decay too far between stalls. TigerBeetle's fault_detector.zig also uses a
 * clamped multiple of the observed delay.
 */

import { LIMITS } from '../base/limits.js';

/**
 * Minimum adaptive heartbeat timeout. On a lightly loaded cluster, the latest acknowledged heartbeat is at most one
 * interval old, so this timeout tolerates two lost heartbeats.
 */
export const HEARTBEAT_TIMEOUT_MS_MIN = 150;
/** Initial heartbeat timeout, used until the peer's heartbeat gaps have been measured. */
const HEARTBEAT_TIMEOUT_MS_INITIAL = 300;
/**
 * Multiplier for the longest recent heartbeat gap that did not time out. The heartbeat timeout is at least the gap
 * times this factor.
 */
export const HEARTBEAT_TIMEOUT_FACTOR = 2.5;
/** Half-life for the exponential decay of the longest observed heartbeat gap. */
export const SILENCE_HALF_LIFE_MS = 5_000;
/**
 * Multiplier for the longest recent heartbeat gap that caused a false failure detection. The heartbeat timeout is
 * at least the gap times this factor.
 */
export const FALSE_ALARM_FACTOR = 1.25;
/** Half-life for the exponential decay of the longest heartbeat gap that caused a false failure detection. */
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

  /** Applies exponential decay to the longest observed heartbeat gaps. Called on each heartbeat tick. */
  beat(intervalMs: number): void {
    this.#peakMs *= 2 ** (-intervalMs / SILENCE_HALF_LIFE_MS);
    this.#falseAlarmMs *= 2 ** (-intervalMs / FALSE_ALARM_HALF_LIFE_MS);
  }

  /**
   * Records a heartbeat gap that ended before the timeout. An ongoing gap is not recorded, because the peer may
   * have failed.
   */
  recordSilence(silentMs: number): void {
    this.#peakMs = Math.max(silentMs, this.#peakMs);
  }

  /**
   * Records that a peer has recovered after a heartbeat timeout. If the heartbeat gap was shorter than the maximum
   * timeout, the failure detection was a false positive. The timeout then increases, so that a similar delay does
   * not cause another election. The increase is small and decays quickly, so later failures are still detected
   * promptly.
   */
  recordFalseAlarm(silentMs: number): void {
    if (silentMs <= LIMITS.heartbeatTimeoutMsMax) this.#falseAlarmMs = Math.max(silentMs, this.#falseAlarmMs);
  }
}
