/**
 * Monitors in-flight attempts to partition leaders. If a response is overdue, the client probes other brokers for a
 * new leader, because a hung or partitioned leader cannot report its own failure.
 *
 * An attempt that completes in time costs only one set entry. All attempts of a client share one timer, which fires
 * at most once per probe delay while attempts are in flight.
 */
import { Attempt } from '../network/attempt.js';
import type { Asked } from '../network/attempt.js';
import { partitionName } from './metadata-cache.js';
import { OWN_LAG_MAX_MS, probePaceMs, probePauseMs } from './probe-policy.js';
import type { Effect } from '../network/retry-policy.js';
import type { PartitionRef } from '../types/types.js';

/**
 * Probes another broker for a partition's leader and aborts the attempts that the result supersedes. Never rejects.
 */
export type Probe = (ref: PartitionRef, overdue: () => readonly Attempt[]) => Promise<void>;

/** Probe schedule of a partition that has an overdue attempt. */
interface Doubt {
  readonly sinceMs: number;
  /** Time of the next probe. Undefined while a probe is in flight. */
  dueMs: number | undefined;
}

/** Monitors all of a client's in-flight attempts to partition leaders. */
export class LeaderWatch {
  readonly #probe: Probe;
  readonly #waiting = new Set<Attempt>();
  /** Probe schedules by partition name. */
  readonly #doubts = new Map<string, Doubt>();
  #timer: NodeJS.Timeout | undefined;
  #timerDueMs = Number.POSITIVE_INFINITY;
  /** Whether the previous check was deferred because of event loop lag. */
  #putOff = false;
  #closed = false;

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /**
   * Registers an attempt to which a healthy leader can take `silentMs` to respond. Call `end` when it completes.
   */
  begin(asked: Asked, effect: Effect, silentMs: number): Attempt {
    const attempt = new Attempt(asked, effect, probePaceMs(silentMs), performance.now());
    this.#waiting.add(attempt);
    this.#arm(attempt.dueMs, attempt.startedMs);
    return attempt;
  }

  end(attempt: Attempt): void {
    this.#waiting.delete(attempt);
  }

  /** Stops monitoring. In-flight attempts are not cancelled. */
  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** Whether no timer is scheduled. Used by tests. */
  get isResting(): boolean {
    return this.#timer === undefined;
  }

  #arm(dueMs: number, nowMs: number): void {
    if (this.#closed || dueMs >= this.#timerDueMs) return;
    clearTimeout(this.#timer);
    this.#timerDueMs = dueMs;
    // Unref the timer so that it does not keep the process alive. An in-flight attempt's connection already does.
    this.#timer = setTimeout(() => this.#look(), Math.max(1, Math.ceil(dueMs - nowMs))).unref();
  }

  /** Starts probes for overdue attempts and schedules the next check. */
  #look(): void {
    const nowMs = performance.now();
    const lateMs = nowMs - this.#timerDueMs;
    this.#timer = undefined;
    this.#timerDueMs = Number.POSITIVE_INFINITY;
    this.#putOff = !this.#putOff && lateMs > OWN_LAG_MAX_MS;
    if (this.#putOff) {
      // The event loop was blocked, so let it process any responses that have arrived before probing.
      this.#arm(nowMs + OWN_LAG_MAX_MS, nowMs);
      return;
    }
    let nextMs = Number.POSITIVE_INFINITY;
    const overdue = new Map<string, Attempt>();
    for (const attempt of this.#waiting) {
      if (attempt.dueMs > nowMs) nextMs = Math.min(nextMs, attempt.dueMs);
      else overdue.set(partitionName(attempt.asked.ref), attempt);
    }
    for (const [name, { dueMs }] of this.#doubts) {
      if (dueMs !== undefined && !overdue.has(name)) this.#doubts.delete(name);
    }
    for (const [name, { asked, paceMs }] of overdue) {
      const doubt = this.#doubts.get(name) ?? { sinceMs: nowMs - paceMs, dueMs: nowMs };
      this.#doubts.set(name, doubt);
      if (doubt.dueMs === undefined) continue;
      if (doubt.dueMs <= nowMs) void this.#ask(name, asked.ref, doubt);
      else nextMs = Math.min(nextMs, doubt.dueMs);
    }
    if (nextMs < Number.POSITIVE_INFINITY) this.#arm(nextMs, nowMs);
  }

  async #ask(name: string, ref: PartitionRef, doubt: Doubt): Promise<void> {
    doubt.dueMs = undefined;
    await this.#probe(ref, () => this.#overdueOf(name));
    const nowMs = performance.now();
    const paceMs = Math.min(...this.#overdueOf(name).map((attempt) => attempt.paceMs));
    if (paceMs === Number.POSITIVE_INFINITY) {
      this.#doubts.delete(name); // All overdue attempts have completed or been aborted.
      return;
    }
    doubt.dueMs = nowMs + probePauseMs(nowMs - doubt.sinceMs, paceMs);
    this.#arm(doubt.dueMs, nowMs);
  }

  #overdueOf(name: string): readonly Attempt[] {
    const nowMs = performance.now();
    return [...this.#waiting].filter(
      (attempt) => !attempt.isGivenUp && attempt.dueMs <= nowMs && partitionName(attempt.asked.ref) === name,
    );
  }
}
