/** Checks that docs/METRICS.md lists exactly the metrics that a broker serves, with the same types and label names. */
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { bindBroker } from '../../src/server/start-broker.js';

interface Metric {
  readonly name: string;
  readonly type: string;
  /** Label names in alphabetical order, or undefined if the metric has no series to read them from. */
  readonly labels: readonly string[] | undefined;
}

/**
 * Starts a cluster and returns the metrics URL of its first broker. The cluster has two brokers, because the metrics
 * with a `peer` label have no series on a single broker.
 */
async function startCluster(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'bellwether-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const ids = ['n1', 'n2'];
  const free = '127.0.0.1:0';
  const listeners = { listen: free, peerListen: free, kafkaListen: free, httpListen: free };
  const brokers = await Promise.all(
    ids.map(async (id) => {
      const config = { id, cluster: 'test', data: join(directory, id), rack: '', advertise: undefined };
      const bound = await bindBroker({
        config: { ...config, ...listeners },
        bootstrap: ids,
        log: () => undefined,
        onFatal: () => undefined,
        journalPreallocateBytes: 65_536,
      });
      onTestFinished(() => bound.close());
      return { id, bound };
    }),
  );
  const peers = new Map(brokers.map(({ id, bound }) => [id, bound.peerAddress]));
  await Promise.all(brokers.map(({ bound }) => bound.start(peers).ready));
  return `http://${brokers[0]?.bound.httpAddress ?? ''}/metrics`;
}

/** Parses the Prometheus text format. The `le` label of histogram buckets is omitted. */
function servedMetrics(text: string): Metric[] {
  const families = text.matchAll(/^# TYPE (\w+) (\w+)\n((?:\w.*\n)*)/gm);
  return [...families].map(([, name = '', type = '', series = '']) => {
    const labels = new Set([...series.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g)].map(([, label = '']) => label));
    if (type === 'histogram') labels.delete('le');
    return { name, type, labels: series === '' ? undefined : [...labels].sort() };
  });
}

/** Parses every table whose first column is "Metric". The next two columns are the type and the label names. */
function documentedMetrics(page: string): Metric[] {
  const tables = page.matchAll(/^\| Metric .*\n.*\n((?:\|.*\n)+)/gm);
  const rows = [...tables].flatMap(([, body = '']) => body.trimEnd().split('\n'));
  return rows.map((row) => {
    const [, name = '', type = '', labels = ''] = row
      .split('|')
      .map((cell) => cell.replaceAll('`', '').trim());
    return { name, type, labels: labels === '' ? [] : labels.split(', ').sort() };
  });
}

function byName(a: Metric, b: Metric): number {
  return a.name.localeCompare(b.name);
}

it('docs/METRICS.md lists exactly the metrics that a broker serves, with their types and label names', async () => {
  const url = await startCluster();
  // Some series appear only after the first background scan.
  const served = await vi.waitFor(async () => {
    const response = await fetch(url);
    expect(response.status).toBe(200);
    const metrics = servedMetrics(await response.text());
    expect(metrics).not.toEqual([]);
    expect(metrics.filter(({ labels }) => labels === undefined)).toEqual([]);
    return metrics;
  }, 10_000);
  const documented = documentedMetrics(readFileSync('docs/METRICS.md', 'utf8'));
  expect(documented.sort(byName)).toEqual(served.sort(byName));
});
