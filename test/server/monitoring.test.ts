/** What people and machines see of a running broker, and that what ships for Prometheus and Grafana is about the same metrics. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { connect } from '../../src/client/index.js';
import { type ObservedBroker, startObservedBroker } from './observed-broker.js';

/** Of Debian's package "prometheus"; the tests that need it say so. */
const PROMTOOL = 'promtool';
const hasPromtool = spawnSync(PROMTOOL, ['--version']).status === 0;

const ALERTS = readFileSync('deploy/alerts.yaml', 'utf8');
const DASHBOARD = readFileSync('deploy/dashboard.json', 'utf8');

let broker: ObservedBroker;

beforeAll(async () => {
  broker = await startObservedBroker();
  await broker.running.ready;
  const client = await connect({ brokers: [broker.running.address] });
  await client.admin.createTopic('orders', { partitions: 2 });
  await client.produce({ topic: 'orders', partition: 0 }, [{ value: 'hello' }]);
  await client.close();
});

afterAll(() => broker.close());

async function metrics(): Promise<string> {
  return (await broker.get('/metrics')).body;
}

/** Names of all metrics, with those of the parts of histograms. */
function namesIn(text: string): Set<string> {
  const names = new Set<string>();
  for (const [, name = '', type] of text.matchAll(/^# TYPE (\w+) (\w+)$/gm)) {
    names.add(name);
    if (type === 'histogram') for (const part of ['bucket', 'sum', 'count']) names.add(`${name}_${part}`);
  }
  return names;
}

describe('a running broker', () => {
  it('is alive, and ready once its replicas have caught up', async () => {
    expect(await broker.get('/livez')).toEqual({ status: 200, body: 'ok\n' });
    await vi.waitFor(async () => {
      expect(await broker.get('/readyz')).toEqual({ status: 200, body: 'ok\n' });
    }, 10_000);
  });

  it('tells what it has written, and where the time went', async () => {
    const text = await metrics();
    expect(text).toContain('\nbellwether_produce_records_total{topic="orders"} 1\n');
    expect(text).toContain('\nbellwether_produce_seconds_count{acks="all"} 1\n');
    for (const phase of ['held', 'appended', 'durable', 'replicated', 'answered']) {
      expect(text).toContain(`\nbellwether_produce_phase_seconds_count{phase="${phase}"} 1\n`);
    }
    expect(text).toMatch(/^bellwether_calls_total\{operation="createTopic",code="OK"\} 1$/m);
    expect(text).toMatch(/^bellwether_leadership_changes_total\{cause="CREATED"\} [1-9]/m);
    expect(text).toMatch(/^bellwether_fsync_seconds_count [1-9]/m);
    expect(text).toMatch(/^process_open_fds [1-9]/m);
  });

  it.skipIf(!hasPromtool)('has metrics that promtool has nothing against', async () => {
    const { status, stdout, stderr } = spawnSync(PROMTOOL, ['check', 'metrics'], { input: await metrics() });
    expect([status, String(stdout), String(stderr)]).toEqual([0, '', '']);
  });
});

describe('the files in deploy/', () => {
  it.each([
    ['alerts.yaml', ALERTS],
    ['dashboard.json', DASHBOARD],
  ])('%s names metrics that a broker has, and no others', async (_, text) => {
    const known = namesIn(await metrics());
    const named = new Set([...text.matchAll(/\b(?:bellwether|process)_[a-z_]+/g)].map(([name]) => name));
    expect(named.size).toBeGreaterThan(10);
    expect([...named].filter((name) => !known.has(name))).toEqual([]);
  });

  it('explain each alert to people, and test it', () => {
    const page = readFileSync('docs/OPERATIONS.md', 'utf8');
    const tests = readFileSync('deploy/alerts.test.yaml', 'utf8');
    const alerts = [...ALERTS.matchAll(/- alert: (\w+)/g)].map(([, name = '']) => name);
    const documented = [...page.matchAll(/^\| `(Bellwether\w+)`/gm)].map(([, name = '']) => name);
    expect(documented).toEqual(alerts);
    for (const alert of alerts) expect(tests).toContain(`alertname: ${alert}\n`);
  });

  it.skipIf(!hasPromtool)('have alerts that fire when they should, as promtool finds', () => {
    const { status, stdout, stderr } = spawnSync(PROMTOOL, ['test', 'rules', 'alerts.test.yaml'], {
      cwd: 'deploy',
    });
    expect(status, `${String(stdout)}${String(stderr)}`).toBe(0);
  });
});
