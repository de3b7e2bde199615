/** Produce latency metrics, broken down by phase, and detection of slow writes. */

import type { Histogram, Registry } from './registry.js';

/** Latency threshold for logging a write as slow. */
export const SLOW_WRITE_MS = 200;
/** Minimum interval between slow-write log lines. */
export const SLOW_WRITE_LOG_INTERVAL_MS = 10_000;

/**
 * Timestamps of one write on the broker's monotonic clock. A timestamp is undefined if the write did not reach that
 * stage.
 */
export class WriteTimes {
  readonly receivedMs: number;
  /**
   * Time at which the broker started processing the write, after any wait in the queue or for a leader election.
   */
  admittedMs: number;
  /** Time at which the validated batch was appended to the log. */
  appendedMs: number | undefined;
  /** Time at which the leader fsynced the batch. */
  durableMs: number | undefined;
  /** Time at which a quorum had persisted the batch. */
  replicatedMs: number | undefined;

  constructor(receivedMs: number) {
    this.receivedMs = receivedMs;
    this.admittedMs = receivedMs;
  }
}

const PHASES = ['held', 'appended', 'durable', 'replicated', 'answered'] as const satisfies (keyof Phases)[];

/**
 * Phase durations in milliseconds. The `durable` and `replicated` phases overlap, because each starts when the
 * batch is appended.
 */
interface Phases {
  readonly held: number;
  readonly appended: number;
  readonly durable: number | undefined;
  readonly replicated: number | undefined;
  readonly answered: number;
}

/** Log fields for a slow write. Durations are rounded to whole milliseconds. */
export interface SlowWrite extends Phases {
  readonly ms: number;
  /** Number of slow writes that were not logged since the last log line, because of rate limiting. */
  readonly untold: number;
}

type Acks = 'all' | 'leader' | 'none';

export class WritePhases {
  readonly #total: Readonly<Record<Acks, Histogram>>;
  readonly #phases: Readonly<Record<keyof Phases, Histogram>>;
  #lastLoggedMs = -Infinity;
  #suppressed = 0;

  constructor(registry: Registry) {
    const total = registry.histograms<'acks'>(
      'produce_seconds',
      'Produce latency by acks setting, measured from when the broker receives a record batch until it sends the acknowledgment.',
    );
    const phases = registry.histograms<'phase'>(
      'produce_phase_seconds',
      'Produce latency by phase. The "durable" (fsync) and "replicated" phases overlap because both start when the batch is appended.',
    );
    const of = <Name extends string>(names: readonly Name[], series: (name: Name) => Histogram) =>
      Object.fromEntries(names.map((name) => [name, series(name)])) as Record<Name, Histogram>;
    this.#total = of(['all', 'leader', 'none'], (acks) => total.of({ acks }));
    this.#phases = of(PHASES, (phase) => phases.of({ phase }));
  }

  /** Records the latency of an acknowledged write. Returns log fields if the write should be logged as slow. */
  acknowledged(acks: Acks, times: WriteTimes, nowMs: number): SlowWrite | undefined {
    const totalMs = nowMs - times.receivedMs;
    const phases = phasesOf(times, nowMs);
    this.#total[acks].observe(totalMs);
    this.#phases.held.observe(phases.held);
    this.#phases.appended.observe(phases.appended);
    if (phases.durable !== undefined) this.#phases.durable.observe(phases.durable);
    if (phases.replicated !== undefined) this.#phases.replicated.observe(phases.replicated);
    this.#phases.answered.observe(phases.answered);
    if (totalMs < SLOW_WRITE_MS) return undefined;
    if (nowMs - this.#lastLoggedMs < SLOW_WRITE_LOG_INTERVAL_MS) {
      this.#suppressed += 1;
      return undefined;
    }
    const untold = this.#suppressed;
    this.#lastLoggedMs = nowMs;
    this.#suppressed = 0;
    return {
      ms: Math.round(totalMs),
      held: Math.round(phases.held),
      appended: Math.round(phases.appended),
      durable: phases.durable && Math.round(phases.durable),
      replicated: phases.replicated && Math.round(phases.replicated),
      answered: Math.round(phases.answered),
      untold,
    };
  }
}

function phasesOf(times: WriteTimes, nowMs: number): Phases {
  const { receivedMs, admittedMs, appendedMs = admittedMs, durableMs, replicatedMs } = times;
  return {
    held: admittedMs - receivedMs,
    appended: appendedMs - admittedMs,
    durable: durableMs === undefined ? undefined : durableMs - appendedMs,
    replicated: replicatedMs === undefined ? undefined : replicatedMs - appendedMs,
    answered: nowMs - (replicatedMs ?? durableMs ?? appendedMs),
  };
}
