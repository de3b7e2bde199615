/**
 * Defines and collects the anomalies that the history checker detects. Anomaly names follow Jepsen's Kafka checker.
 */
import type { Operation } from './types.js';

/**
 * All anomaly kinds, most severe first. Names and meanings follow jepsen.tests.kafka, with two differences:
 * `unseen` excludes values reported as `lost-write`, and the last two kinds are specific to Bellwether.
 */
export const ANOMALY_KINDS = [
  /** An acknowledged value was never read, although its offset or a later offset of the same key was read. */
  'lost-write',
  /** Polls or acknowledgements reported different values for the same offset. */
  'inconsistent-offsets',
  /** One value was read at more than one offset. */
  'duplicate',
  /** A value was read although its send definitely failed (Adya's aborted read). */
  'G1a',
  /**
   * An acknowledged value was never read. Its offset is either unknown or higher than every offset that was read.
   */
  'unseen',
  /** A poll skipped a record that the process had not read yet. */
  'poll-skip',
  /** A poll moved backward: it started at or before the last offset that the process had already read. */
  'nonmonotonic-poll',
  /** A single poll skipped a record in the middle of its results. */
  'int-poll-skip',
  /** The offsets within a single poll did not increase. */
  'int-nonmonotonic-poll',
  /**
   * Two sends from one process were reordered: the later send did not get a higher offset than the earlier,
   * acknowledged send.
   */
  'nonmonotonic-send',
  /** A value was read at a different offset than the broker acknowledged, and never at the acknowledged offset. */
  'wrong-offset',
  /** A poll returned a value that no client sent to the polled key. */
  'phantom',
] as const;

export type AnomalyKind = (typeof ANOMALY_KINDS)[number];

/** Maximum number of anomalies of each kind that are reported in detail. Further anomalies are only counted. */
export const ANOMALIES_PER_KIND_MAX = 10;

/** Maximum number of offsets, values or operations listed as evidence for one anomaly. */
export const WITNESSES_MAX = 8;

/** The details of an anomaly. */
export interface Evidence {
  readonly key: string;
  readonly offsets: readonly number[];
  readonly values: readonly number[];
  /** The operations that contradict each other. */
  readonly operations: readonly Operation[];
  /** Human-readable description of the anomaly. */
  readonly text: string;
}

/** A consistency violation found in a history. */
export interface Anomaly extends Evidence {
  readonly kind: AnomalyKind;
}

/** Number of anomalies of each kind. */
export type AnomalyCounts = Readonly<Record<AnomalyKind, number>>;

/** Counts all anomalies and stores a limited number of examples of each kind. */
export class Findings {
  readonly #found = new Map<AnomalyKind, { count: number; readonly examples: Anomaly[] }>();

  /** Counts an anomaly. Calls `evidence` only if the example limit for this kind has not been reached. */
  add(kind: AnomalyKind, evidence: () => Evidence): void {
    let found = this.#found.get(kind);
    if (found === undefined) this.#found.set(kind, (found = { count: 0, examples: [] }));
    found.count += 1;
    if (found.examples.length < ANOMALIES_PER_KIND_MAX) found.examples.push({ kind, ...bounded(evidence()) });
  }

  /** The stored anomalies, most severe kind first. */
  get anomalies(): Anomaly[] {
    return ANOMALY_KINDS.flatMap((kind) => this.#found.get(kind)?.examples ?? []);
  }

  get counts(): AnomalyCounts {
    const entries = ANOMALY_KINDS.map((kind) => [kind, this.#found.get(kind)?.count ?? 0]);
    return Object.fromEntries(entries) as Record<AnomalyKind, number>;
  }
}

function bounded(evidence: Evidence): Evidence {
  return {
    ...evidence,
    offsets: evidence.offsets.slice(0, WITNESSES_MAX),
    values: evidence.values.slice(0, WITNESSES_MAX),
    operations: evidence.operations.slice(0, WITNESSES_MAX),
  };
}
