/**
 * Accounts for the partially received requests of one listener in a memory budget that other listeners may share.
 *
 * While the budget is exceeded, the listener aborts its own oldest requests. A small, recent request is exempt unless
 * this listener holds more than half of the budget, so that normal traffic does not pay for another listener's usage.
 * The requests of admitted peers are never aborted to make room for other callers.
 */

import { BATCH_BYTES_MAX, BROKERS_MAX } from '../../base/limits.js';
import type { MemoryBudget } from '../../base/memory-pool.js';
import { PEER_MESSAGE_BYTES_MAX } from '../../wire/channel-options.js';

/** Maximum size of the first message of an inter-broker stream, which identifies the sender. */
export const HANDSHAKE_BYTES_MAX = 65_536;
/** Size up to which a request is small. A produce request with a maximum-size batch is small. */
export const SMALL_REQUEST_BYTES_MAX = BATCH_BYTES_MAX + 65_536;
/** Age up to which a request is recent. */
export const RECENT_REQUEST_MS_MAX = 5_000;
/** Admitted peers may always hold one maximum-size message each, even if the budget is smaller. */
const ADMITTED_BYTES_MIN = BROKERS_MAX * PEER_MESSAGE_BYTES_MAX;

export interface PartialRequestLimits {
  readonly budget: MemoryBudget;
  /** Idle timeout, in milliseconds. A partial request is aborted if no more bytes arrive within this time. */
  readonly stallMsMax: number;
}

/** A stream that buffers requests. */
export interface RequestHolder {
  /** Whether the stream comes from a broker that this broker has admitted. */
  readonly isAdmitted: boolean;
  /** Closes the stream. Its memory has already been released from the budget. */
  abort(): void;
}

interface Usage {
  bytes: number;
  lastMs: number;
  readonly startMs: number;
  readonly isAdmitted: boolean;
}

export class RequestMemory {
  readonly #limits: PartialRequestLimits;
  /** Holders with buffered bytes, oldest request first. */
  readonly #admitted = new Map<RequestHolder, Usage>();
  readonly #others = new Map<RequestHolder, Usage>();
  /** The keys of `#others` whose requests are not small. */
  readonly #large = new Set<RequestHolder>();
  #admittedBytes = 0;
  #otherBytes = 0;
  #isSweepScheduled = false;

  constructor(limits: PartialRequestLimits) {
    this.#limits = limits;
  }

  /**
   * Sets the number of bytes that a holder buffers, and enforces the budget. Call `release` first if the bytes belong
   * to a new request, so that a busy stream does not count as old.
   */
  update(holder: RequestHolder, bytes: number): void {
    let usage = this.#usageOf(holder);
    if (bytes === 0 || usage?.isAdmitted === !holder.isAdmitted) {
      this.release(holder);
      usage = undefined;
    }
    if (bytes === 0) return;
    const nowMs = performance.now();
    if (usage === undefined) {
      usage = { bytes: 0, lastMs: nowMs, startMs: nowMs, isAdmitted: holder.isAdmitted };
      (usage.isAdmitted ? this.#admitted : this.#others).set(holder, usage);
    }
    usage.lastMs = nowMs;
    this.#resize(usage, bytes);
    if (!usage.isAdmitted && bytes > SMALL_REQUEST_BYTES_MAX) this.#large.add(holder);
    this.#enforceBudget(nowMs);
    this.#scheduleSweep();
  }

  release(holder: RequestHolder): void {
    const usage = this.#usageOf(holder);
    if (usage === undefined) return;
    this.#resize(usage, 0);
    this.#admitted.delete(holder);
    this.#others.delete(holder);
    this.#large.delete(holder);
  }

  #usageOf(holder: RequestHolder): Usage | undefined {
    return this.#others.get(holder) ?? this.#admitted.get(holder);
  }

  #resize(usage: Usage, bytes: number): void {
    const growth = bytes - usage.bytes;
    usage.bytes = bytes;
    if (usage.isAdmitted) this.#admittedBytes += growth;
    else this.#otherBytes += growth;
    this.#limits.budget.add(growth);
  }

  #enforceBudget(nowMs: number): void {
    while (this.#limits.budget.freeBytes < 0) {
      const holder = this.#nextToAbort(nowMs);
      if (holder === undefined) return;
      this.#abort(holder);
    }
  }

  #nextToAbort(nowMs: number): RequestHolder | undefined {
    const { limitBytes } = this.#limits.budget;
    const [oldest] = this.#others;
    if (oldest !== undefined) {
      const [holder, { startMs }] = oldest;
      if (nowMs - startMs > RECENT_REQUEST_MS_MAX) return holder;
      const [large] = this.#large;
      if (large !== undefined) return large;
      if (this.#otherBytes > limitBytes / 2) return holder;
    }
    const [admitted] = this.#admitted.keys();
    return this.#admittedBytes > Math.max(limitBytes, ADMITTED_BYTES_MIN) ? admitted : undefined;
  }

  /** Admitted peers have no idle timeout, because this broker pauses their streams while its disk is behind. */
  #scheduleSweep(): void {
    if (this.#others.size === 0 || this.#isSweepScheduled) return;
    this.#isSweepScheduled = true;
    const { stallMsMax } = this.#limits;
    setTimeout(
      () => {
        this.#isSweepScheduled = false;
        const nowMs = performance.now();
        for (const [holder, { lastMs }] of this.#others)
          if (nowMs - lastMs >= stallMsMax) this.#abort(holder);
        this.#enforceBudget(nowMs);
        this.#scheduleSweep();
      },
      Math.min(stallMsMax / 2, RECENT_REQUEST_MS_MAX),
    ).unref();
  }

  #abort(holder: RequestHolder): void {
    this.release(holder);
    holder.abort();
  }
}
