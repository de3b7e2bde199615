/**
 * Builds the result of a verify run. The result combines the run's statistics with the history checker's report for
 * each partition.
 */
import {
  ANOMALIES_PER_KIND_MAX,
  ANOMALY_KINDS,
  type Anomaly,
  type AnomalyCounts,
} from '../history/anomaly.js';
import { checkHistory } from '../history/check.js';
import type { Recorder } from './recorder.js';
import type { Fault } from './fault-injection.js';

/** Information about a run that is not part of the operation history. */
export interface RunInfo {
  readonly topic: string;
  /** Duration of the write phase, in seconds. */
  readonly drivenS: number;
  /** Whether the write phase was stopped before its configured duration elapsed. */
  readonly endedEarly: boolean;
  /** Number of injected faults of each type. Empty if fault injection is disabled. */
  readonly faults: Readonly<Partial<Record<Fault, number>>>;
  /** Number of failovers that the cluster reported. */
  readonly failovers: number;
  /** Number of replicas that were read in full, excluding the initial read from each leader. */
  readonly replicasRead: number;
  /** Partitions and replicas that could not be read in full, such as "t/0 at n2". */
  readonly unreadable: readonly string[];
  /** Brokers that were unreachable at the end of the run. Their replicas were not read. */
  readonly brokersDown: readonly string[];
}

/** Write availability of one partition. */
export interface PartitionVerdict {
  readonly partition: number;
  /** Duration of the longest write outage. During an outage, writes are attempted but no write is acknowledged. */
  readonly longestUnavailableMs: number;
}

export interface Verdict extends RunInfo {
  /** Whether the run passed: no anomalies were found and `unreadable` is empty. */
  readonly ok: boolean;
  /**
   * Number of acknowledged records. `unknown` counts records with an unknown outcome, and `refused` counts rejected
   * records.
   */
  readonly acknowledged: number;
  readonly unknown: number;
  readonly refused: number;
  /** Number of distinct records that were read. */
  readonly found: number;
  /** Number of acknowledged records that were never read. */
  readonly missing: number;
  readonly counts: AnomalyCounts;
  /**
   * Anomalies, sorted with the most severe kind first. At most `ANOMALIES_PER_KIND_MAX` anomalies of each kind are
   * included.
   */
  readonly anomalies: readonly Anomaly[];
  readonly partitions: readonly PartitionVerdict[];
  /** Memory used by the history, in bytes. */
  readonly historyBytes: number;
}

/**
 * Checks the history of each partition and combines the results. Partitions are checked one at a time, because an
 * expanded history needs about 1.2 KiB per record.
 */
export function buildVerdict(recorder: Recorder, runInfo: RunInfo): Verdict {
  const nowMs = performance.now();
  const counts = Object.fromEntries(ANOMALY_KINDS.map((kind) => [kind, 0])) as Record<
    keyof AnomalyCounts,
    number
  >;
  const anomalies: Anomaly[] = [];
  let [found, missing, historyBytes] = [0, 0, 0];
  for (const { history } of recorder.partitions) {
    const report = checkHistory(history.operations());
    for (const kind of ANOMALY_KINDS) counts[kind] += report.counts[kind];
    anomalies.push(...report.anomalies);
    found += report.read;
    missing += report.unread;
    historyBytes += history.sizeBytes;
  }
  return {
    ...runInfo,
    ok: anomalies.length === 0 && runInfo.unreadable.length === 0,
    acknowledged: recorder.counts.ok,
    unknown: recorder.counts.unknown,
    refused: recorder.counts.failed,
    found,
    missing,
    counts,
    anomalies: ANOMALY_KINDS.flatMap((kind) =>
      anomalies.filter((each) => each.kind === kind).slice(0, ANOMALIES_PER_KIND_MAX),
    ),
    partitions: recorder.partitions.map(({ ref, outages }) => ({
      partition: ref.partition,
      longestUnavailableMs: outages.longestMs(nowMs),
    })),
    historyBytes,
  };
}
