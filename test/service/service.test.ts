import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Service } from '../../src/service/service.js';
import { MiniCluster } from '../broker/mini-cluster.js';
import { rejection, settled } from '../broker/outcomes.js';
import { serviceOf } from './tester.js';

const CALLER = { address: 'test' };

/** What a broker tells that has failed or was stopped, each with a request that is right. */
const DESCRIPTIONS: Readonly<Record<string, object>> = {
  metadata: { topics: [] },
  clusterMap: {},
  describeCluster: {},
  describeHealth: {},
  describeMembers: {},
  describeAccess: {},
  lookUpTopics: {},
  listTopics: { pageToken: '' },
  describeTopic: { topic: 't' },
  listBrokers: {},
  listReassignments: {},
};

let cluster: MiniCluster;
let leader: string;

beforeEach(async () => {
  cluster = await MiniCluster.start();
  await cluster.createTopic('n1', { topic: 't' });
  leader = await cluster.elected('t');
});

afterEach(() => {
  cluster.close();
});

it('a broker that was stopped does nothing any more, and still tells what it remembers', async () => {
  const { broker } = cluster.at(leader);
  broker.stop();
  const operations = Object.entries(serviceOf(broker)) as [string, Service['deleteTopic']][];
  expect(operations.length).toBeGreaterThan(25);
  for (const [name, run] of operations) {
    const request = DESCRIPTIONS[name];
    const answer = run(CALLER, { topic: 't', ...request }, { timeoutMs: 100 });
    if (request === undefined) expect((await rejection(answer)).reason, name).toBe('SHUTTING_DOWN');
    else await answer;
  }
});

it('a long poll ends when nobody waits for it any more', async () => {
  const { broker } = cluster.at(leader);
  const gone = new AbortController();
  const request = { topic: 't', partition: 0, offset: 0, waitMs: 30_000, allowFollower: false };
  const options = { timeoutMs: 30_000, signal: gone.signal };
  const fetched = serviceOf(broker).fetch(CALLER, request, options);
  let isOver = false;
  void fetched.then(() => (isOver = true));
  await cluster.run(1_000);
  expect(isOver).toBe(false);
  gone.abort();
  await settled();
  expect(isOver).toBe(true);
  expect(await fetched).toMatchObject({ batches: [], highWatermark: 0 });
});
