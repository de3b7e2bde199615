/**
 * Computes how long one peer may be silent while other peers are heard, before it is suspected.
 *
 * The timeout is a multiple of the longest recent gap between the peer's messages, as in TigerBeetle's fault detector.
 * A decaying peak is used because stalls, such as garbage collection pauses, are rare and long. A mean and deviation,
 * as in TCP's retransmission timer, would forget one stall before the next.
 */

/** Timeout for a new peer. */
const HEARTBEAT_TIMEOUT_MS_INITIAL = 300;
/** Upper limit of the timeout that ordinary gaps can produce. A peer with longer gaps is slow and is replaced. */
export const GAP_TIMEOUT_MS_MAX = 350;
/** Ratio of the timeout to the longest recent gap. */
export const HEARTBEAT_TIMEOUT_FACTOR = 2.5;
export const SILENCE_HALF_LIFE_MS = 5_000;
/** Ratio of the timeout to the silence that caused the last false suspicion. */
export const FALSE_ALARM_FACTOR = 1.5;
export const FALSE_ALARM_HALF_LIFE_MS = 15_000;

export class AdaptiveTimeout {
  #peakMs: number = HEARTBEAT_TIMEOUT_MS_INITIAL / HEARTBEAT_TIMEOUT_FACTOR;
  #falseAlarmMs = 0;

  /** The timeout before the operator's bounds are applied. */
  get ms(): number {
    const fromGapsMs = Math.min(GAP_TIMEOUT_MS_MAX, HEARTBEAT_TIMEOUT_FACTOR * this.#peakMs);
    return Math.max(fromGapsMs, FALSE_ALARM_FACTOR * this.#falseAlarmMs);
  }

  /** Decays the measurements by the time since the previous call. */
  beat(intervalMs: number): void {
    this.#peakMs *= 2 ** (-intervalMs / SILENCE_HALF_LIFE_MS);
    this.#falseAlarmMs *= 2 ** (-intervalMs / FALSE_ALARM_HALF_LIFE_MS);
  }

  /** Records a gap that ended before the timeout. */
  recordSilence(silentMs: number): void {
    this.#peakMs = Math.max(silentMs, this.#peakMs);
  }

  /** Records a silence for which the peer should not have been suspected. The timeout rises above it immediately. */
  recordFalseAlarm(silentMs: number): void {
    this.#falseAlarmMs = Math.max(silentMs, this.#falseAlarmMs);
  }
}
