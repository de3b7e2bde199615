/** A cluster that runs moves from plain text to TLS, one broker at a time. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { type BellwetherClient, connect } from '../../src/client/index.js';
import { localCertificates } from '../../src/security/certificate-directory.js';
import { type EmbeddedCluster, startEmbeddedCluster } from '../../src/testing/embedded-cluster.js';

const IDS = ['n1', 'n2', 'n3'];
const REF = { topic: 't', partition: 0 };

let data: string;

beforeEach(async () => {
  data = await mkdtemp(join(tmpdir(), 'bellwether-'));
});

afterEach(() => rm(data, { recursive: true, force: true }));

/** Writes one record after the other until it is stopped. @returns How many; rejects with the first call that failed */
function write(client: BellwetherClient): () => Promise<number> {
  let isStopped = false;
  const writing = (async () => {
    for (let count = 0; ; count++) {
      if (isStopped) return count;
      await client.produce(REF, [{ value: String(count) }]);
    }
  })();
  writing.catch(() => undefined);
  return () => {
    isStopped = true;
    return writing;
  };
}

async function restartAll({ brokers }: EmbeddedCluster, client: BellwetherClient): Promise<void> {
  for (const broker of brokers) {
    await broker.stop();
    await broker.restart();
    await expect
      .poll(async () => (await client.partitionLeader(REF)).inSyncReplicas.length, { timeout: 20_000 })
      .toBe(IDS.length);
  }
}

it('no call fails while a cluster moves to TLS, and then it takes no plain text any more', async () => {
  const options = { brokers: IDS, data, tls: false, allowPlaintext: true };
  const cluster = await startEmbeddedCluster(options);
  const brokers = cluster.brokers.map(({ address }) => address);
  const plain = await connect({ brokers });
  const tls = await localCertificates(join(data, 'certs'), IDS);
  const moved = await connect({ brokers, tls });
  try {
    await plain.admin.createTopic(REF.topic, { partitions: 1 });
    const stopPlain = write(plain);
    options.tls = true;
    await restartAll(cluster, plain);
    const stopMoved = write(moved);
    const before = await stopPlain();
    options.allowPlaintext = false;
    await restartAll(cluster, moved);
    const count = before + (await stopMoved());
    expect(await moved.listOffsets(REF, 'latest')).toMatchObject({ offset: count });
    await expect(plain.metadata([], { timeoutMs: 500 })).rejects.toMatchObject({
      reason: 'CONNECTION_FAILED',
    });
  } finally {
    await plain.close();
    await moved.close();
    await cluster.close();
  }
});
