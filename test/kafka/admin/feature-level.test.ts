import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { startEmbeddedCluster } from '../../../src/testing/embedded-cluster.js';
import { EVENTUALLY } from '../groups/group-client.js';

it('rejects passwords below feature level 3', async () => {
  const cluster = await startEmbeddedCluster({ brokers: ['n1'], featureLevel: 2 });
  onTestFinished(() => cluster.close());
  const client = await connect({ brokers: cluster.brokers.map(({ address }) => address) });
  onTestFinished(() => client.close());
  await vi.waitFor(() => client.admin.addUser('billing'), EVENTUALLY);
  await expect(client.admin.setPassword('billing', 'secret')).rejects.toMatchObject({
    reason: 'FEATURE_LEVEL_TOO_LOW',
  });
});
