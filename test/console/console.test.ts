/** The console of one broker of three, as its page asks it. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { FetchResult, PartitionLeader, PartitionRef, TransferResult } from '../../src/client/index.js';
import { connect } from '../../src/client/index.js';
import { errorResponse } from '../../src/console/responses.js';
import { createGrpcServer } from '../../src/rpc/grpc-server.js';
import { type EmbeddedCluster, startEmbeddedCluster } from '../../src/testing/embedded-cluster.js';
import { rejection } from '../broker/outcomes.js';
import { Browser } from './browser.js';

let cluster: EmbeddedCluster;
let page: Browser;

const ORDERS = { topic: 'orders', partition: 0 };

async function leaderOf(ref: PartitionRef): Promise<string> {
  return ((await page.call('partitionLeader', ref)) as PartitionLeader).leader;
}

beforeAll(async () => {
  cluster = await startEmbeddedCluster({ brokers: ['n1', 'n2', 'n3'], console: 'manage' });
  page = new Browser(cluster.brokers[0]!.consoleUrl);
  await page.call('createTopic', 'orders', { partitions: 3 });
  for (const partition of [0, 1, 2]) {
    const record = { key: { text: `key-${partition}` }, value: { text: 'tea' } };
    await page.call('produce', { topic: 'orders', partition }, [record]);
  }
  await page.call('commitOffsets', 'billing', [{ ...ORDERS, offset: 1 }]);
});

afterAll(() => cluster.close());

describe('a page', () => {
  it.each([
    ['metadata', [], { controller: expect.any(String), topics: [{ topic: 'orders' }] }],
    ['partitionLeader', [ORDERS], { leader: expect.any(String), term: expect.any(Number) }],
    ['listFailovers', [], []],
    ['explainLeader', [ORDERS], { summary: expect.any(String) }],
    ['listOffsets', [ORDERS, 'latest'], { offset: 1 }],
    ['fetchOffsets', ['billing', [ORDERS]], [{ offset: 1 }]],
    ['listTopics', [], [{ topic: 'orders', partitionCount: 3 }]],
    ['describeTopic', ['orders'], { config: expect.any(Array) }],
    ['describeCluster', [], { brokers: [{ id: 'n1' }, { id: 'n2' }, { id: 'n3' }] }],
    ['describeHealth', [], [{ serving: true }, { serving: true }, { serving: true }]],
    ['listBrokers', [], [{ status: 'ACTIVE' }, { status: 'ACTIVE' }, { status: 'ACTIVE' }]],
    ['checkBrokerStop', ['n1'], { canStop: true }],
    ['listReassignments', [], []],
    ['listGroups', [], [{ group: 'billing', lag: 0 }]],
    ['describeGroup', ['billing'], { state: 'Empty', offsets: [{ offset: 1 }] }],
    ['describeLogs', ['orders'], [{ highWatermark: 1 }, { highWatermark: 1 }, { highWatermark: 1 }]],
    ['describeReplication', [ORDERS], { members: expect.any(Array) }],
    ['listUsers', [], { rightsHold: false }],
  ])('calls %s as a program does', async (method, args, result) => {
    expect(await page.call(method, ...args)).toMatchObject(result);
  });

  it('reads the records of every broker', async () => {
    const leaders = new Set<string>();
    for (const partition of [0, 1, 2]) {
      const ref = { topic: 'orders', partition };
      leaders.add(await leaderOf(ref));
      const record = { offset: 0, key: { text: `key-${partition}` }, value: { text: 'tea' }, headers: [] };
      expect(await page.call('fetch', ref, 0)).toMatchObject({ records: [record], nextOffset: 1 });
    }
    expect(leaders.size).toBe(3);
  });

  it('is told where clients reach the brokers, and not where these reach each other', async () => {
    const addresses = cluster.brokers.map(({ id, address }) => ({ id, address }));
    expect(await page.call('describeCluster')).toMatchObject({ brokers: addresses });
    expect(await page.call('listBrokers')).toMatchObject(addresses);
    expect(await page.call('describeHealth')).toMatchObject(addresses.map(({ address }) => ({ address })));
    const { leader, leaderAddress } = (await page.call('partitionLeader', ORDERS)) as PartitionLeader;
    expect(addresses).toContainEqual({ id: leader, address: leaderAddress });
  });

  it('changes what it may', async () => {
    const move = { ...ORDERS, failedLeader: await leaderOf(ORDERS) };
    expect(await page.call('partitionFailover', { ...move, dryRun: true })).toMatchObject({
      outcome: 'WOULD_MOVE',
    });
    expect(await page.call('transferLeadership', ORDERS)).toMatchObject({ outcome: 'MOVED' });
    expect(await page.call('createTopic', 'short')).toMatchObject({ topic: 'short' });
    expect(await page.call('alterTopicConfig', 'short', { set: { retention_ms: 1_000 } })).toContainEqual(
      expect.objectContaining({ name: 'retention_ms', value: 1_000 }),
    );
    expect(await page.call('deleteTopic', 'short')).toBe(null);
  });

  it('is told why something is refused, and whether it was applied', async () => {
    const refused = await page.post('fetch', [{ topic: 'none', partition: 0 }, 0]);
    expect(refused.status).toBe(404);
    expect(refused.json).toEqual({
      error: {
        reason: 'UNKNOWN_TOPIC_OR_PARTITION',
        message: expect.stringContaining('none'),
        outcome: 'NOT_APPLIED',
      },
    });
  });

  it('sees who serves it, and all leaders in few bytes', async () => {
    expect((await page.ask('/console/api/session')).json).toEqual({
      user: null,
      mayManage: true,
      broker: 'n1',
      version: expect.stringMatching(/^\d+\.\d+\.\d+/),
      needsToken: false,
    });
    const { json: map } = await page.ask('/console/api/map');
    expect(map).toMatchObject({ brokers: ['n1', 'n2', 'n3'], alive: [true, true, true] });
    const leaders = await Promise.all([0, 1, 2].map((partition) => leaderOf({ topic: 'orders', partition })));
    expect(map.topics).toEqual([
      {
        name: 'orders',
        leaders: leaders.map((leader) => map.brokers?.indexOf(leader)),
        preferred: expect.arrayContaining([0, 1, 2]),
      },
    ]);
  });
});

it('a page is told in plain words that a broker runs a release without a console', async () => {
  const older = createGrpcServer({ onWarning: () => undefined });
  onTestFinished(() => older.close(0));
  const client = await connect({ brokers: [`127.0.0.1:${await older.bind('127.0.0.1:0')}`] });
  onTestFinished(() => client.close());
  const { status, body } = errorResponse(await rejection(client.metadata()), () => undefined);
  expect([status, body]).toEqual([
    400,
    expect.stringContaining('older release that does not support the console'),
  ]);
});

describe('arguments that make no sense', () => {
  const METHODS = [
    ...[
      'metadata',
      'partitionLeader',
      'listFailovers',
      'explainLeader',
      'listOffsets',
      'fetchOffsets',
      'fetch',
    ],
    ...['partitionFailover', 'produce', 'commitOffsets', 'describeTopic', 'checkBrokerStop', 'describeGroup'],
    ...['describeLogs', 'describeReplication', 'transferLeadership', 'createTopic', 'deleteTopic'],
    ...['alterTopicConfig', 'deleteRecords', 'deleteGroup', 'addUser', 'removeUser', 'createToken', 'grant'],
  ];
  const SENSELESS = [5, 'x'.repeat(300), [null], [[]], { topic: {} }, { topic: 'orders', partition: 0 }];

  it.each(METHODS)('are refused in words: %s', async (method) => {
    for (const first of SENSELESS) {
      for (const second of [5, [null], [{ right: 1 }], { set: [null] }]) {
        const { status, json } = await page.post(method, [first, second, 7]);
        expect([status, json.error?.reason], JSON.stringify([first, second])).not.toContain('INTERNAL');
        expect(status, JSON.stringify([first, second])).toBeGreaterThanOrEqual(400);
      }
    }
  });

  it.each([
    ['no JSON', '{', /JSON array/],
    ['no array', '{}', /JSON array/],
    ['a call that may take for ever', '[[], {"timeoutMs": 3600000}]', /at most 60000/],
    ['a body without end', `["${'x'.repeat(3_000_000)}"]`, /exceeds \d+ bytes/],
  ])('so is %s', async (_, body, message) => {
    const { status, json } = await page.ask('/console/api/metadata', { method: 'POST', body });
    expect([status, json.error?.message]).toEqual([400, expect.stringMatching(message)]);
  });

  it('so is what no page may call', async () => {
    for (const method of ['close', 'constructor', 'removeBroker', '__proto__', '']) {
      expect((await page.post(method, [])).status, method).toBe(400);
    }
  });
});

describe('bytes', () => {
  const ref = { topic: 'bytes', partition: 0 };
  const long = '\u00e9'.repeat(40_000);

  beforeAll(async () => {
    await page.call('createTopic', 'bytes');
    const headers = [{ key: 'trace', value: { hex: 'ff00' } }, { key: 'none' }];
    await page.call('produce', ref, [
      { key: null, value: { hex: 'c3' }, headers },
      { key: { text: '' }, value: { text: `x${long}` } },
      { value: null },
    ]);
  });

  it('come as text or in hexadecimal, and only their beginning where they are long', async () => {
    const fetched = await page.call('fetch', ref, 0);
    expect((fetched as FetchResult).records).toMatchObject([
      {
        key: null,
        value: { hex: 'c3' },
        headers: [
          { key: 'trace', value: { hex: 'ff00' } },
          { key: 'none', value: null },
        ],
      },
      { key: { text: '' }, value: { text: `x${long.slice(0, 32_767)}`, bytes: 80_001 } },
      { value: null },
    ]);
  });

  it('that are only a beginning cannot be sent again', async () => {
    const { records } = (await page.call('fetch', ref, 1, { maxRecords: 1 })) as FetchResult;
    expect(await page.call('produce', ref, records)).toMatchObject({
      reason: 'INVALID_REQUEST',
      message: expect.stringContaining('is truncated'),
    });
  });

  it('are saved whole, as a file that no browser opens', async () => {
    const { headers, body } = await page.ask('/console/api/download?topic=bytes&partition=0&offset=1');
    expect(body.toString()).toBe(`x${long}`);
    expect(headers).toMatchObject({
      'content-type': 'application/octet-stream',
      'content-disposition': 'attachment; filename="bytes-0-1"',
      'x-content-type-options': 'nosniff',
    });
    const missing = await page.ask('/console/api/download?topic=bytes&partition=0&offset=3');
    expect(missing.json.error?.reason).toBe('OFFSET_OUT_OF_RANGE');
  });
});

describe('a page that is open', () => {
  it('is told each change of leadership, and of the map', async () => {
    const closed = new AbortController();
    onTestFinished(() => closed.abort());
    const { json: before } = await page.ask('/console/api/map');
    const stream = page.events(`?after=${before.sequence}`, closed.signal);
    const next = async (wanted: string) => {
      for (;;) {
        const { value, done } = await stream.next();
        if (done === true) throw new Error(`the stream ended before a ${wanted}`);
        if (value.event === wanted) return value.data;
      }
    };
    expect(await next('map')).toMatchObject({ brokers: before.brokers });
    const moved = await page.call('transferLeadership', { topic: 'orders', partition: 1 });
    const { leader } = moved as TransferResult;
    expect(await next('leadership')).toMatchObject({
      topic: 'orders',
      partition: 1,
      leader,
      cause: 'REQUESTED',
    });
    await page.call('createTopic', 'new');
    let names: readonly string[] = [];
    while (!names.includes('new')) names = (await next('map')).topics?.map(({ name }) => name) ?? [];
  });

  it('is told why it is told no more', async () => {
    const { signal } = new AbortController();
    for await (const { event, data } of page.events('?after=x', signal)) {
      if (event === 'error') return expect(data).toMatchObject({ reason: 'INVALID_REQUEST' });
    }
    throw new Error('nothing was told');
  });
});
