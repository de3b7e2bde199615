/**
 * Limits the memory used by responses that clients have not read. Unread responses stay in broker memory for as
 * long as the connection is open. While the memory budget is exceeded, the streams of stalled clients are reset.
 * Other listeners share the budget, but a client that keeps reading is never reset.
 */

import { constants, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import type { MemoryBudget } from '../base/memory-pool.js';

/** Interval between checks of the send buffers. */
const CHECK_INTERVAL_MS = 1_000;

export interface UnreadResponseLimits {
  readonly budget: MemoryBudget;
  /** Stall timeout, in milliseconds. A client that reads nothing for this long is considered stalled. */
  readonly stallMsMax: number;
}

/** The number of unread bytes on a stream at the last check, and the time when that number last changed. */
interface Backlog {
  readonly bytes: number;
  readonly sinceMs: number;
}

export class UnreadResponses {
  readonly #limits: UnreadResponseLimits;
  readonly #streams = new Map<ServerHttp2Stream, Backlog>();
  #isScheduled = false;

  constructor(limits: UnreadResponseLimits) {
    this.#limits = limits;
  }

  watch(server: Http2Server): void {
    server.on('stream', (stream) => this.#track(stream));
  }

  #track(stream: ServerHttp2Stream): void {
    this.#streams.set(stream, { bytes: 0, sinceMs: 0 });
    stream.once('close', () => this.#release(stream));
    this.#scheduleCheck();
  }

  #release(stream: ServerHttp2Stream): void {
    this.#limits.budget.add(-(this.#streams.get(stream)?.bytes ?? 0));
    this.#streams.delete(stream);
  }

  #scheduleCheck(): void {
    if (this.#isScheduled || this.#streams.size === 0) return;
    this.#isScheduled = true;
    setTimeout(() => {
      this.#isScheduled = false;
      this.#check(performance.now());
      this.#scheduleCheck();
    }, CHECK_INTERVAL_MS).unref();
  }

  #check(nowMs: number): void {
    const { budget } = this.#limits;
    for (const [stream, before] of this.#streams) {
      const bytes = stream.writableLength;
      budget.add(bytes - before.bytes);
      if (bytes !== before.bytes) this.#streams.set(stream, { bytes, sinceMs: nowMs });
    }
    if (budget.freeBytes >= 0) return;
    const stalled = [...this.#streams]
      .filter(([, { bytes, sinceMs }]) => bytes > 0 && nowMs - sinceMs >= this.#limits.stallMsMax)
      .sort(([, a], [, b]) => a.sinceMs - b.sinceMs);
    for (const [stream] of stalled) {
      if (budget.freeBytes >= 0) return;
      this.#release(stream);
      stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    }
  }
}
