/** Commands as processes against brokers as processes: what they print, and how they end. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePorts } from '../../src/cli/launch/free-ports.js';
import { bellwether, ProcessCluster, temporaryFolder } from './processes.js';

describe('commands against a running cluster', () => {
  let cluster: ProcessCluster;
  const run = (...args: string[]) => bellwether([...args, '--bootstrap', cluster.bootstrap]);

  beforeAll(async () => {
    cluster = await ProcessCluster.start();
  });
  afterAll(async () => {
    await cluster.close();
  });

  it('create, list, describe and delete topics', async () => {
    expect(await run('topic', 'create', 'a', '--partitions', '2')).toMatchObject({ code: 0 });
    expect(await run('topic', 'create', 'a')).toMatchObject({ code: 1 });
    const list = await run('topic', 'list', '--output', 'json');
    expect(JSON.parse(list.stdout)).toEqual({
      topics: [{ topic: 'a', partition_count: 2, replication_factor: 3 }],
    });
    const described = (await run('topic', 'describe', 'a')).stdout.split('\n');
    expect(described.filter((line) => line.startsWith('partition\t'))).toHaveLength(2);
    expect(described).toContain('config\tretention_ms\t604800000\tDEFAULT\tms');
    expect(await run('topic', 'delete', 'a')).toMatchObject({ code: 0 });
    const missing = await run('topic', 'describe', 'a');
    expect(missing.code).toBe(1);
    expect(missing.stderr).toContain('UNKNOWN_TOPIC_OR_PARTITION');
    expect(missing.stderr).toContain('NOT_APPLIED');
  });

  it('produce, fetch, leader and failover, with the documented keys in JSON', async () => {
    await run('topic', 'create', 'orders');
    const produced = await bellwether(
      ['produce', 'orders', '--partition', '0', '--bootstrap', cluster.bootstrap],
      'one\ntwo\n',
    );
    expect(produced.code).toBe(0);
    const fetched = await run('fetch', 'orders', '0');
    expect(fetched.stdout).toBe('0\t\\N\tone\n1\t\\N\ttwo\n');
    const leader = JSON.parse((await run('leader', 'orders', '0', '--output', 'json')).stdout) as {
      leader: string;
      term: number;
    };
    expect(leader).toMatchObject({ high_watermark: 2 });
    const moved = await run('failover', 'orders', '0', '--failed-leader', leader.leader, '--output', 'json');
    const document = JSON.parse(moved.stdout) as Record<string, unknown>;
    expect(Object.keys(document)).toEqual(['new_leader', 'new_term', 'failover_ms', 'outcome', 'timeline']);
    expect(document['new_leader']).not.toBe(leader.leader);
    expect(document['new_term']).toBeGreaterThan(leader.term);
  });

  it('exit with 2 on wrong usage, naming the flag, and with 1 when no broker answers', async () => {
    const usage = await run('topic', 'create', 'x', '--partitions', 'many');
    expect(usage.code).toBe(2);
    expect(usage.stderr).toContain('--partitions');
    expect((await bellwether(['nonsense'])).code).toBe(2);
    const [port] = await freePorts(1);
    const alone = await bellwether([
      'metadata',
      '--bootstrap',
      `127.0.0.1:${String(port)}`,
      '--timeout-ms',
      '500',
    ]);
    expect(alone.code).toBe(1);
    expect(alone.stderr).toContain('CONNECTION_FAILED');
    const url = await bellwether(['metadata', '--bootstrap', 'http://127.0.0.1:7001']);
    expect(url.code).toBe(2);
    expect(url.stderr).toContain('--bootstrap');
    const peer = cluster.args('n1')[cluster.args('n1').indexOf('--peer-listen') + 1] ?? '';
    const strange = await bellwether(['metadata', '--bootstrap', peer]);
    expect(strange.code).toBe(1);
    expect(strange.stderr).toContain('INVALID_REQUEST');
    expect(strange.stderr).toContain('--peer-listen');
  });

  it('a second broker on the same data folder, and one on a port in use, end with one clear line', async () => {
    const [clientPort, peerPort] = await freePorts(2);
    const address = `127.0.0.1:${String(clientPort)}`;
    const swap = (flag: string, value: string): string[] => {
      const args = [...cluster.args('n1')];
      args[args.indexOf(flag) + 1] = value;
      return args;
    };
    const twice = await bellwether(swap('--listen', address));
    expect(twice.code).toBe(1);
    expect(twice.stderr).toContain('DATA_DIRECTORY_IN_USE');
    const folder = await temporaryFolder();
    try {
      const sameData = swap('--data', folder.path);
      const taken = await bellwether(sameData);
      expect(taken.code).toBe(1);
      expect(taken.stderr).toContain('ADDRESS_UNAVAILABLE');
    } finally {
      await folder.remove();
    }
    expect(peerPort).toBeDefined();
  });
});
