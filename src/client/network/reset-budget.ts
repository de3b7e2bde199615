/**
 * How many streams of one connection may still be cancelled. An HTTP/2 server of Node ends the connection of a client that
 * resets 1,000 streams at once, and then more than 33 a second (nghttp2's guard against CVE-2023-44487); all calls on that
 * connection would be lost.
 */

/** Below what the server allows: streams may be cancelled by brokers' deadlines too. */
const RESETS_MAX = 800;
const RESETS_PER_SECOND = 30;

export class ResetBudget {
  readonly #nowMs: () => number;
  /** Streams under way that end by a reset when their reader leaves. */
  #open = 0;
  #resets = 0;
  #atMs: number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
    this.#atMs = nowMs();
  }

  /** True when the next stream belongs on another connection. */
  get isSpent(): boolean {
    this.#decay();
    return this.#open + this.#resets >= RESETS_MAX;
  }

  opened(): void {
    this.#open += 1;
  }

  /** A stream is over; `isReset` when this side has cancelled it. */
  closed(isReset: boolean): void {
    this.#open -= 1;
    if (isReset) this.reset();
  }

  reset(): void {
    this.#decay();
    this.#resets += 1;
  }

  #decay(): void {
    const nowMs = this.#nowMs();
    this.#resets = Math.max(0, this.#resets - ((nowMs - this.#atMs) / 1000) * RESETS_PER_SECOND);
    this.#atMs = nowMs;
  }
}
