/**
 * Measures write outages. An outage is a period when writes to a partition are attempted but no write is
 * acknowledged.
 */

/** Tracks the longest write outage of one partition. All times must come from the same clock. */
export class OutageTracker {
  #inFlight = 0;
  /**
   * Start time of the current outage. Undefined if no write is in flight and no write has failed since the last
   * acknowledgement.
   */
  #sinceMs: number | undefined;
  #longestMs = 0;

  /** Records the start of a write. */
  writeStarted(nowMs: number): void {
    this.#inFlight += 1;
    this.#sinceMs ??= nowMs;
  }

  /** Records the end of a write. After a failed write, the outage continues until the next acknowledged write. */
  writeEnded(nowMs: number, isAcknowledged: boolean): void {
    this.#inFlight -= 1;
    if (!isAcknowledged) return;
    this.#longestMs = this.longestMs(nowMs);
    // The partition is available, so restart the timer for any writes that are still in flight.
    this.#sinceMs = this.#inFlight > 0 ? nowMs : undefined;
  }

  /** Returns the duration of the longest outage so far, including the current outage. */
  longestMs(nowMs: number): number {
    return Math.max(this.#longestMs, this.#sinceMs === undefined ? 0 : nowMs - this.#sinceMs);
  }
}
