/** Clients outside of the brokers' network are told other addresses than those inside. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '../../src/client/index.js';
import { DEFAULT_CLUSTER_NAME } from '../../src/base/config.js';
import { bindBroker, type BoundBroker } from '../../src/server/start-broker.js';
import { Endpoint } from '../rpc/handlers/wire.js';

const FREE = '127.0.0.1:0';
const IDS = ['n1', 'n2', 'n3'];

let folder: string;
let brokers: BoundBroker[];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'bellwether-'));
  const fail = (error: Error): void => {
    throw error;
  };
  brokers = await Promise.all(
    IDS.map((id) =>
      bindBroker({
        config: {
          ...{ id, cluster: DEFAULT_CLUSTER_NAME, advertise: undefined, data: join(folder, id), rack: '' },
          ...{ listen: FREE, peerListen: FREE, kafkaListen: FREE },
          ...{ outsideListen: FREE, kafkaOutsideListen: FREE },
        },
        bootstrap: IDS,
        log: () => undefined,
        onFatal: fail,
      }),
    ),
  );
  const peers = new Map(brokers.map(({ id, peerAddress }) => [id, peerAddress]));
  await Promise.all(brokers.map((broker) => broker.start(peers).ready));
  const client = await connect({ brokers: [brokers[0]?.address ?? ''] });
  await client.admin.createTopic('orders', { partitions: 3 });
  await client.close();
});

afterAll(async () => {
  await Promise.all(brokers.map((broker) => broker.close()));
  await rm(folder, { recursive: true });
});

const outside = (): string[] => brokers.map((broker) => broker.outside?.address ?? '');

describe('a client from outside', () => {
  it('is told where brokers are there, and by those inside where they are inside', async () => {
    const inside = brokers.map(({ address }) => address);
    expect(new Set([...inside, ...outside()]).size).toBe(6);
    for (const addresses of [inside, outside()]) {
      const client = await connect({ brokers: addresses.slice(0, 1) });
      const { brokers: known } = await client.admin.describeCluster();
      const health = await client.admin.describeHealth();
      expect(health.map(({ address, serving }) => ({ address, serving }))).toEqual(
        addresses.map((address) => ({ address, serving: true })),
      );
      const { leaderAddress } = await client.partitionLeader({ topic: 'orders', partition: 2 });
      await client.close();
      expect(known.map(({ address }) => address).sort()).toEqual([...addresses].sort());
      expect(addresses).toContain(leaderAddress);
    }
  });

  it('is sent to the leader by the address that it has outside', async () => {
    const errors = await Promise.all(
      outside().map(async (address) => {
        const endpoint = new Endpoint(address);
        const wanted = { topic: 'orders', partition: 0, linearizable: true };
        const error = await endpoint.partitionLeader(wanted).then(
          () => undefined,
          (refused: unknown) => refused,
        );
        endpoint.close();
        return error;
      }),
    );
    const refused = errors.filter((error) => error !== undefined);
    expect(refused).toHaveLength(2);
    const leader = outside()[errors.indexOf(undefined)];
    for (const error of refused) {
      const message = expect.stringContaining(` at ${leader} in term`) as string;
      expect(error).toMatchObject({ reason: 'NOT_LEADER', message, leaderHint: { address: leader } });
    }
  });

  it('writes to every partition', async () => {
    const client = await connect({ brokers: outside().slice(0, 1) });
    const producer = client.producer();
    const written = await Promise.all(
      [0, 1, 2].map((partition) => producer.send('orders', { value: 'tea', partition })),
    );
    await client.close();
    expect(written.map(({ partition }) => partition)).toEqual([0, 1, 2]);
  });

  it("is one of Kafka's too", async () => {
    const there = brokers.map((broker) => broker.outside?.kafkaAddress ?? '');
    const admin = new Kafka({ brokers: there.slice(0, 1), logLevel: logLevel.NOTHING }).admin();
    await admin.connect();
    const { brokers: known } = await admin.describeCluster();
    await admin.disconnect();
    expect(known.map(({ host, port }) => `${host}:${String(port)}`).sort()).toEqual([...there].sort());
  });
});
