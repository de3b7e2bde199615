import { Kafka, logLevel } from 'kafkajs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startEmbeddedCluster } from '../../../src/testing/embedded-cluster.js';
import { EVENTUALLY } from '../groups/group-client.js';

const TOPIC_RESOURCE = 2;

it('a broker that was down learns a new password and a text config, and keeps them through a restart', async () => {
  const cluster = await startEmbeddedCluster({ brokers: ['n1', 'n2', 'n3'] });
  onTestFinished(() => cluster.close());
  const client = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
  onTestFinished(() => client.close());
  await client.admin.addUser('billing');
  await client.admin.createTopic('orders');
  const broker = cluster.brokers[0]!;
  await broker.kill();
  await vi.waitFor(() => client.admin.setPassword('billing', 'secret'), EVENTUALLY);
  await client.admin.alterTopicConfig('orders', { set: { 'retention.ms': '9223372036854775807' } });
  const describe = async (password: string) => {
    const sasl = { mechanism: 'scram-sha-512', username: 'billing', password } as const;
    const settings = { logLevel: logLevel.NOTHING, retry: { retries: 0 } };
    const admin = new Kafka({ brokers: [broker.kafkaAddress], sasl, ...settings }).admin();
    onTestFinished(() => admin.disconnect());
    await admin.connect();
    const resources = [{ type: TOPIC_RESOURCE, name: 'orders', configNames: ['retention.ms'] }];
    const described = await admin.describeConfigs({ resources, includeSynonyms: false });
    return described.resources[0]?.configEntries[0]?.configValue;
  };
  for (const isFullRestart of [false, true]) {
    const stopped = isFullRestart ? cluster.brokers : [broker];
    if (isFullRestart) await Promise.all(stopped.map((each) => each.kill()));
    await Promise.all(stopped.map((each) => each.restart()));
    await vi.waitFor(async () => expect(await describe('secret')).toBe('9223372036854775807'), EVENTUALLY);
    await expect(describe('wrong')).rejects.toThrow('authentication failed');
  }
});
