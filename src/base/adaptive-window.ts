/**
 * A limit on bytes in flight that follows the measured throughput, in the manner of TCP BBR. The window is the
 * throughput times a target latency. It grows while data completes faster than the target, and shrinks when data
 * starts to queue.
 */

/** Minimum duration of one throughput sample. */
const SAMPLE_MS_MIN = 100;
/** Queueing delay that the window allows in addition to the path's own latency. */
const QUEUE_DELAY_MS = 40;
/** Multiple of the path's latency that is kept in flight, so that the window can grow when more is available. */
const LATENCY_GAIN = 2;

export class AdaptiveWindow {
  readonly #bytesMin: number;
  readonly #bytesMax: number;
  #bytes: number;
  #sampleStartMs: number | undefined;
  #sampleBytes = 0;

  constructor(bytesMin: number, bytesMax: number) {
    this.#bytesMin = Math.min(bytesMin, bytesMax);
    this.#bytesMax = bytesMax;
    this.#bytes = this.#bytesMin;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** @param latencyMs Time that data takes to complete when nothing is queued ahead of it. */
  recordCompleted(nowMs: number, bytes: number, latencyMs: number): void {
    if (this.#sampleStartMs === undefined) {
      this.#sampleStartMs = nowMs;
      return;
    }
    this.#sampleBytes += bytes;
    const elapsedMs = nowMs - this.#sampleStartMs;
    if (elapsedMs < Math.max(SAMPLE_MS_MIN, latencyMs)) return;
    const targetBytes = (this.#sampleBytes / elapsedMs) * (LATENCY_GAIN * latencyMs + QUEUE_DELAY_MS);
    // One slow sample, such as a garbage collection pause, at most halves the window.
    this.#bytes = Math.min(this.#bytesMax, Math.max(this.#bytesMin, this.#bytes / 2, targetBytes));
    this.#sampleStartMs = nowMs;
    this.#sampleBytes = 0;
  }
}
