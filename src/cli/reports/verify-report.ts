/** Formats the progress and the result of `bellwether verify`. */
import type { Anomaly } from '../../history/anomaly.js';
import type { Verdict } from '../../verify/verdict.js';
import type { Progress } from '../../verify/verify.js';
import type { Report, Section } from '../base/output.js';

/**
 * Returns the status line for a run in progress.
 *
 * @param seconds - Planned duration of the workload.
 */
export function progressText(
  { phase, elapsedS, acknowledged, unknown, failovers, faults, activeFault }: Progress,
  seconds: number,
): string {
  const time = phase === 'writing' ? `${elapsedS.toFixed(0)} of ${seconds} s` : phase;
  const now = activeFault === undefined ? '' : `; active fault: ${activeFault}`;
  return `${time}: ${acknowledged} acknowledged, ${unknown} unknown, ${faults} faults, ${failovers} failovers${now}`;
}

export function verdictReport(verdict: Verdict): Report {
  const document = verdictDocument(verdict);
  const { partitions, anomalies, faults, anomaly_counts, unreadable, brokers_down, ...row } = document;
  const counted = Object.entries(faults).map(([fault, count]) => `${fault} ${count}`);
  const facts = { ...row, faults: counted, unreadable, brokers_down };
  const sections: Section[] = [
    // Put each field in its own section. Tab-separated output then has one labelled line per field instead of one
    // wide row.
    ...Object.entries(facts).map(([name, value]) => ({ name, head: [name], rows: [[value]] })),
    {
      name: 'partition',
      head: ['partition', 'longest_unavailable_ms'],
      rows: partitions.map((partition) => Object.values(partition)),
    },
    {
      name: 'anomaly',
      head: ['kind', 'count', 'text'],
      rows: anomalies.map(({ kind, text }) => [kind, anomaly_counts[kind], text]),
    },
  ];
  return { document, sections, prose: prose(verdict) };
}

function verdictDocument(verdict: Verdict) {
  return {
    ok: verdict.ok,
    topic: verdict.topic,
    driven_s: rounded(verdict.drivenS),
    ended_early: verdict.endedEarly,
    acknowledged: verdict.acknowledged,
    unknown: verdict.unknown,
    refused: verdict.refused,
    found: verdict.found,
    missing: verdict.missing,
    failovers: verdict.failovers,
    replicas_read: verdict.replicasRead,
    unreadable: verdict.unreadable,
    brokers_down: verdict.brokersDown,
    faults: verdict.faults,
    anomaly_counts: verdict.counts,
    anomalies: verdict.anomalies.map(anomalyDocument),
    partitions: verdict.partitions.map(({ partition, longestUnavailableMs }) => ({
      partition,
      longest_unavailable_ms: rounded(longestUnavailableMs),
    })),
    history_bytes: verdict.historyBytes,
  };
}

function anomalyDocument({ kind, key, offsets, values, text }: Anomaly) {
  return { kind, key, offsets, values, text };
}

function prose(verdict: Verdict): string {
  const { ok, topic, drivenS, endedEarly, acknowledged, unknown, refused, found, missing } = verdict;
  const faults = Object.entries(verdict.faults).map(([fault, count]) => `${fault} ${count}`);
  const waits = verdict.partitions.map(
    ({ partition, longestUnavailableMs }) => `${partition}: ${longestUnavailableMs.toFixed(0)} ms`,
  );
  const lines = [
    `${ok ? 'OK: no anomalies found' : 'NOT OK'} (${drivenS.toFixed(1)} s${endedEarly ? ', stopped early' : ''}).`,
    `  records        ${acknowledged} acknowledged, ${unknown} with unknown outcome, ${refused} rejected`,
    `  read back      ${found} found, ${missing} missing; ${verdict.replicasRead} replicas read to the end`,
    `  faults         ${faults.length === 0 ? 'none' : faults.join(', ')}; ${verdict.failovers} failovers`,
    `  longest wait   for an acknowledgement, by partition: ${waits.join(', ')}`,
    ...verdict.unreadable.map((what) => `  unreadable     ${what}`),
    ...verdict.brokersDown.map(
      (id) => `  down           broker ${id} is down, so its replicas were not read`,
    ),
    ...verdict.anomalies.map(({ kind, text }) => `  ${kind}: ${text}`),
    ...(ok ? [] : [`  Topic ${topic} was retained for inspection.`]),
  ];
  return `${lines.join('\n')}\n`;
}

function rounded(value: number): number {
  return Math.round(value * 10) / 10;
}
