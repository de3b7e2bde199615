import { describe, expect, it, onTestFinished } from 'vitest';
import { BARRIER_WAIT_MS_MAX } from '../../src/broker/metadata/metadata-barrier.js';
import { CLUSTER_GROUP } from '../../src/broker/metadata/cluster-host.js';
import { mayMonitor } from '../../src/service/call/access.js';
import { MiniCluster } from '../broker/mini-cluster.js';
import { ask, clientStateOf, serviceOf } from './tester.js';

const RETRIABLE = { reason: 'NO_LEADER', retryable: true };
const COMPACTED = { topic: 'compacted', replicationFactor: 1, config: { cleanup_policy: 1 } };

describe('a new cluster', () => {
  it('holds a request until its feature level is active', async () => {
    const cluster = new MiniCluster(['n1']);
    onTestFinished(() => cluster.close());
    await cluster.boot('n1');
    await expect(cluster.createTopic('n1', COMPACTED)).resolves.toMatchObject({ topic: 'compacted' });
  });

  it('returns a retriable error while a missing broker delays the feature level', async () => {
    const cluster = new MiniCluster();
    onTestFinished(() => cluster.close());
    await Promise.all([cluster.boot('n1'), cluster.boot('n2')]);
    await expect(cluster.createTopic('n1', COMPACTED)).rejects.toMatchObject(RETRIABLE);
    await cluster.boot('n3');
    await expect(cluster.createTopic('n1', COMPACTED)).resolves.toMatchObject({ topic: 'compacted' });
  });
});

/** Restarts n3, with authorization enabled, after a topic, a user and a token were created in its absence. */
async function restartBehind({ hasQuorum }: { readonly hasQuorum: boolean }) {
  const cluster = await MiniCluster.start();
  onTestFinished(() => cluster.close());
  await cluster.createTopic('n1', { topic: 'old' });
  const admin = ask(cluster.at('n1').broker);
  await cluster.answer(admin.addUser({ user: 'root' }));
  await cluster.run(100);
  cluster.crash('n3');
  await cluster.createTopic('n1', { topic: 'new', replicationFactor: 2 });
  const { token } = await cluster.answer(admin.createToken({ user: 'root' }));
  if (!hasQuorum) cluster.close();
  const { broker } = await cluster.boot('n3');
  Object.assign(broker.options, { admins: ['root'] });
  const service = serviceOf(broker);
  const call = { timeoutMs: 5_000 };
  const logIn = async (secret: string) => {
    const login = await service.beginLogin({ address: 'test' }, { mechanism: 'PLAIN' }, call);
    return cluster.answer(login(Buffer.from(`\0root\0${secret}`)));
  };
  const describeTopic = (credentials: object, topic: string) =>
    cluster.answer(service.describeTopic({ address: 'test', ...credentials }, { topic }, call));
  return { cluster, broker, token, logIn, describeTopic };
}

describe('a restarted broker', () => {
  it('holds a request with a new token and a new topic', async () => {
    const { token, describeTopic } = await restartBehind({ hasQuorum: true });
    await expect(describeTopic({ token }, 'new')).resolves.toMatchObject({ topic: { topic: 'new' } });
  });

  it('holds a SASL login with a new token', async () => {
    const { token, logIn } = await restartBehind({ hasQuorum: true });
    await expect(logIn(token)).resolves.toMatchObject({ caller: { user: 'root' } });
  });

  it('returns permanent errors after it has caught up', async () => {
    const { token, logIn, describeTopic } = await restartBehind({ hasQuorum: true });
    await expect(logIn('wrong')).rejects.toMatchObject({ reason: 'UNAUTHENTICATED' });
    await expect(describeTopic({ token }, 'none')).rejects.toMatchObject({
      reason: 'UNKNOWN_TOPIC_OR_PARTITION',
    });
  });

  it('does not report a missing topic or readiness when it knows the controller but is behind', async () => {
    const { cluster, broker } = await restartBehind({ hasQuorum: true });
    await cluster.until(() => broker.table.leaderOf(CLUSTER_GROUP) !== undefined);
    expect(broker.metadataBarrier.isCaughtUp).toBe(false);
    expect(() => broker.assignment('none', 0)).toThrow(expect.objectContaining(RETRIABLE));
    expect(broker.readiness.causes.map(({ reason }) => reason)).toContain('NOT_REGISTERED');
  });

  it('without a quorum returns retriable errors, and describes known topics without waiting', async () => {
    const { cluster, broker, token, logIn, describeTopic } = await restartBehind({ hasQuorum: false });
    await expect(describeTopic({ token }, 'old')).rejects.toMatchObject(RETRIABLE);
    await expect(describeTopic({ user: 'other' }, 'old')).rejects.toMatchObject(RETRIABLE);
    await expect(logIn(token)).rejects.toMatchObject(RETRIABLE);
    expect(() => mayMonitor(broker, clientStateOf(broker).callers, { address: 'test', token })).toThrow(
      expect.objectContaining(RETRIABLE),
    );
    const startMs = cluster.clock.monotonicMs();
    await expect(describeTopic({ user: 'root' }, 'old')).resolves.toBeDefined();
    expect(cluster.clock.monotonicMs() - startMs).toBeLessThan(BARRIER_WAIT_MS_MAX);
  });
});
