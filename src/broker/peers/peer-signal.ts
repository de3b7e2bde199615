/** Tracks the arrival times of one kind of message from one peer, such as heartbeat acknowledgements. */
export class PeerSignal {
  /** Time of the last arrival. */
  lastMs = -Infinity;
  /** Start of the current run of arrivals without a gap. */
  #steadySinceMs = -Infinity;

  /** @param gapMsMax Longest time since the previous arrival that does not count as a gap. */
  arrived(nowMs: number, gapMsMax: number): void {
    if (nowMs - this.lastMs > gapMsMax) this.#steadySinceMs = nowMs;
    this.lastMs = nowMs;
  }

  /** Returns how long messages have arrived without a gap, counting only the time after `sinceMs`. */
  steadyMsAfter(sinceMs: number): number {
    return this.lastMs - Math.max(this.#steadySinceMs, sinceMs);
  }

  /** Discounts time during which this broker was paused and could not receive messages. */
  discount(nowMs: number, pausedMs: number): void {
    this.lastMs = Math.min(nowMs, this.lastMs + pausedMs);
    this.#steadySinceMs = nowMs;
  }
}
