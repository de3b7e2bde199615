/**
 * Checks a history of client operations for consistency violations, like Jepsen's Kafka checker
 * (jepsen.tests.kafka). The checker uses only client observations, so it works for both the simulator and a real
 * cluster.
 */
import { type Anomaly, type AnomalyCounts, Findings } from './anomaly.js';
import { checkSendOutcomes } from './send-outcomes.js';
import { historiesByKey, type KeyHistory } from './key-history.js';
import { checkPollOrder } from './poll-order.js';
import { checkSendOrder } from './send-order.js';
import type { Operation } from './types.js';

/** The result of checking a history. */
export interface HistoryReport {
  /**
   * Up to `ANOMALIES_PER_KIND_MAX` anomalies of each kind, most severe kind first. Empty if the history is valid.
   */
  readonly anomalies: readonly Anomaly[];
  /** Total number of anomalies of each kind, including those omitted from `anomalies`. */
  readonly counts: AnomalyCounts;
  /** Number of acknowledged sends. */
  readonly acknowledged: number;
  /** Number of distinct values read. */
  readonly read: number;
  /** Number of sends with an unknown outcome. */
  readonly unknown: number;
  /** Number of acknowledged values that were never read. */
  readonly unread: number;
}

/**
 * Checks a complete history for every anomaly in `ANOMALY_KINDS`. `unseen` is meaningful only if every key was read
 * to its end after the last send.
 *
 * The running time is linear in the number of operations and records. If a poll finds a gap, the offsets of that
 * key are also sorted once.
 *
 * @throws InvariantError if two sends to one key have the same value, which makes the history ambiguous.
 */
export function checkHistory(operations: Iterable<Operation>): HistoryReport {
  const findings = new Findings();
  const histories = historiesByKey(operations);
  for (const history of histories) {
    checkSendOutcomes(history, findings);
    checkOffsetMapping(history, findings);
    checkPollOrder(history, findings);
    checkSendOrder(history, findings);
  }
  const sum = (count: (history: KeyHistory) => number): number =>
    histories.reduce((total, history) => total + count(history), 0);
  const { anomalies, counts } = findings;
  return {
    anomalies,
    counts,
    acknowledged: sum(({ sends }) => sends.filter(({ outcome }) => outcome === 'ok').length),
    read: sum(({ readOf }) => readOf.size),
    unknown: sum(({ sends }) => sends.filter(({ outcome }) => outcome === 'unknown').length),
    unread: counts['lost-write'] + counts.unseen,
  };
}

/** Formats a report as a summary line followed by one line per anomaly. */
export function describeReport(report: HistoryReport): string {
  const { anomalies, counts, acknowledged, read, unknown, unread } = report;
  const summary = `${acknowledged} acknowledged, ${read} read, ${unknown} of unknown outcome, ${unread} unread`;
  if (anomalies.length === 0) return `${summary}; no anomalies`;
  const kinds = Object.entries(counts).filter(([, count]) => count > 0);
  return [
    `${summary}; ${kinds.map(([kind, count]) => `${kind} ${count}`).join(', ')}`,
    ...anomalies.map(({ kind, text }) => `  ${kind}: ${text}`),
  ].join('\n');
}

/** Checks that offsets and values map one to one. Reports `inconsistent-offsets` and `duplicate`. */
function checkOffsetMapping(history: KeyHistory, findings: Findings): void {
  const { key } = history;
  for (const [offset, observations] of history.conflictingOffsets) {
    findings.add('inconsistent-offsets', () => {
      const values = observations.map(({ value }) => value);
      return {
        key,
        offsets: [offset],
        values,
        operations: observations.map(({ operation }) => operation),
        text: `offset ${offset} of ${key} was observed with different values: ${values.join(', ')}`,
      };
    });
  }
  for (const [value, observations] of history.duplicateValues) {
    findings.add('duplicate', () => {
      const offsets = observations.map(({ offset }) => offset);
      return {
        key,
        offsets,
        values: [value],
        operations: observations.map(({ operation }) => operation),
        text: `value ${value} of ${key} was read at multiple offsets: ${offsets.join(', ')}`,
      };
    });
  }
}
