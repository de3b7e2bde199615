/** A topic has as many replicas as it should, also when it is made before all brokers are there. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { CreateTopicRequest } from '../../../src/service/topics/topics.js';
import { MiniCluster } from '../../broker/mini-cluster.js';
import { rejection, Watched } from '../../broker/outcomes.js';
import { ask } from '../tester.js';

const TIMEOUT_MS = 5_000;

let cluster: MiniCluster;

afterEach(() => {
  cluster.close();
});

function create(request: Partial<CreateTopicRequest> = {}) {
  const full = { topic: 't', partitions: 2, replicationFactor: undefined, ...request };
  return ask(cluster.at('n1').broker, TIMEOUT_MS).createTopic(full);
}

const replicaCounts = async (created: ReturnType<typeof create>) =>
  (await cluster.answer(created)).partitions.map(({ replicas }) => replicas.length);

describe('while a cluster of three starts', () => {
  beforeEach(async () => {
    cluster = new MiniCluster();
    await Promise.all(['n1', 'n2'].map((id) => cluster.boot(id)));
  });

  it.each([undefined, 3])('a topic of %s replicas waits for the last broker', async (replicationFactor) => {
    const created = create({ replicationFactor });
    const watched = new Watched(created);
    await cluster.run(1_000);
    expect(watched.now.state).toBe('pending');
    await cluster.boot('n3');
    expect(await replicaCounts(created)).toEqual([3, 3]);
  });

  it('it is refused when that broker does not come, and the refusal names it', async () => {
    expect(await cluster.answer(rejection(create()))).toMatchObject({
      reason: 'INVALID_REPLICATION_FACTOR',
      outcome: 'NOT_APPLIED',
      metadata: { replication_factor: '3', brokers: '2', awaited: 'n3' },
    });
  });

  it('one of two replicas waits for nobody, and neither does one that is there already', async () => {
    expect(await replicaCounts(create({ replicationFactor: 2 }))).toEqual([2, 2]);
    const again = new Watched(create());
    await cluster.run(100);
    expect(again.now).toEqual({ state: 'rejected', reason: 'TOPIC_ALREADY_EXISTS' });
  });

  it('more replicas than there will be brokers are refused at once', async () => {
    await cluster.until(() => cluster.at('n1').broker.cluster.state.brokers.size === 2);
    const wide = new Watched(create({ replicationFactor: 4 }));
    await cluster.run(100);
    expect(wide.now).toEqual({ state: 'rejected', reason: 'INVALID_REPLICATION_FACTOR' });
  });
});

describe('in a cluster of three', () => {
  beforeEach(async () => {
    cluster = await MiniCluster.start();
  });

  it('a broker that is down gets its replica', async () => {
    cluster.crash('n3');
    expect(await replicaCounts(create())).toEqual([3, 3]);
  });

  it('a topic waits for a broker that lost its disk', async () => {
    cluster.crash('n3');
    const { broker } = cluster.at('n1');
    await cluster.answer(ask(broker, TIMEOUT_MS).replaceBroker({ broker: 'n3' }));
    const created = create();
    await cluster.until(() => broker.cluster.state.brokers.get('n3')?.status === 'JOINING');
    cluster.replaceDisk('n3');
    await cluster.boot('n3');
    expect(await replicaCounts(created)).toEqual([3, 3]);
  });

  it('a topic does not wait for a broker that was removed', async () => {
    const { broker } = cluster.at('n1');
    await cluster.answer(ask(broker, TIMEOUT_MS).removeBroker({ broker: 'n3' }));
    await cluster.until(() => !broker.cluster.state.brokers.has('n3'));
    const created = new Watched(create());
    await cluster.run(100);
    expect(created.now.state).toBe('resolved');
    expect(broker.cluster.state.topics.get('t')?.replicationFactor).toBe(2);
  });
});
