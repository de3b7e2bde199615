/** Rate limiter that spreads a writer's records evenly over time. */

/**
 * Maximum time that a writer may fall behind its schedule and still catch up. This limits the burst of writes after
 * an outage.
 */
const CATCH_UP_MS_MAX = 500;

export class RateLimiter {
  readonly #msPerRecord: number;
  #dueMs: number;

  /** @param firstMs - Earliest send time of the first records. All times must come from the same clock. */
  constructor(recordsPerSecond: number, firstMs: number) {
    this.#msPerRecord = 1000 / recordsPerSecond;
    this.#dueMs = firstMs;
  }

  /** Reserves capacity for `records` records and returns the time to wait before sending them. */
  waitMs(nowMs: number, records: number): number {
    this.#dueMs = Math.max(this.#dueMs, nowMs - CATCH_UP_MS_MAX);
    const waitMs = Math.max(0, this.#dueMs - nowMs);
    this.#dueMs += records * this.#msPerRecord;
    return waitMs;
  }
}
