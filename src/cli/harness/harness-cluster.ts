/**
 * The cluster of a harness that has one bridge for each node. The first process starts all brokers; each further one takes its own
 * over, at the same addresses and with its data, and one that was killed starts it again.
 */
import { once } from 'node:events';
import { connect as dial, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { NodeLinks } from '../../bridge/harness-network.js';
import type { OpenCluster } from '../../bridge/session.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { startEmbeddedBroker, startEmbeddedCluster } from '../../testing/embedded-cluster.js';
import type { EmbeddedCluster, EmbeddedClusterOptions } from '../../testing/embedded-cluster.js';
import type { RunningBroker } from '../../server/start-broker.js';
import { connect } from '../../client/index.js';
import { enterRun, type HarnessRun } from './harness-run.js';

/** How long a broker that was taken over may take to start, until the next one is given away, in milliseconds. */
const TAKE_OVER_MS_MAX = 10_000;

/** HOST:PORT of a broker, for clients and for the other brokers. */
interface Addresses {
  readonly address: string;
  readonly peerAddress: string;
}

/** How long the first process may take to give a broker away, in milliseconds: those asked for before come first. */
const GIVEN_MS_MAX = 30_000;

/** What the first process tells the others. */
interface Facts {
  readonly brokers: Readonly<Record<string, Addresses>>;
  /** Port at which the first process gives brokers away. */
  readonly port: number;
}

type Log = NonNullable<EmbeddedClusterOptions['log']>;

/** @param followsNetwork Whether the links of the node's broker follow the network of the harness. */
export function harnessCluster(log: Log, followsNetwork: boolean): OpenCluster {
  return async (nodeIds, nodeId) => {
    for (;;) {
      const run = await enterRun(nodeId, nodeIds);
      try {
        const linksOf: LinksOf = (links) =>
          followsNetwork
            ? {
                peers: nodeIds.filter((id) => id !== nodeId),
                sever: (peer) => links.sever(peer),
                mend: (peer) => links.mend(peer),
              }
            : undefined;
        if (run.isFirst) return await startAll(run, nodeIds, nodeId, log, linksOf);
        const told = await run.learn();
        if (told !== undefined) {
          const { brokers, port } = told.facts as Facts;
          const taken = told.isTellerAlive ? await ask(port, nodeId) : undefined;
          return await startOne(run, brokers, nodeId, log, taken, linksOf);
        }
      } catch (error) {
        run.leave();
        throw error;
      }
      run.leave(); // The first process has ended before the cluster was up.
    }
  };
}

type LinksOf = (links: RunningBroker['links']) => NodeLinks | undefined;

async function startAll(
  run: HarnessRun,
  nodeIds: readonly string[],
  nodeId: string,
  log: Log,
  linksOf: LinksOf,
) {
  const cluster = await startEmbeddedCluster({ brokers: nodeIds, data: run.folder, log });
  const client = await connect({
    brokers: cluster.brokers.map(({ address }) => address),
    // A harness breaks what it likes; its requests say how they ended.
    onRetry: () => undefined,
  });
  const giver = createServer((socket) => void give(cluster, socket)).unref();
  giver.listen(0, '127.0.0.1');
  await once(giver, 'listening');
  const brokers: Record<string, Addresses> = {};
  for (const { id, address, peerAddress } of cluster.brokers) brokers[id] = { address, peerAddress };
  run.tell({ brokers, port: (giver.address() as AddressInfo).port } satisfies Facts);
  const own = cluster.brokers.find(({ id }) => id === nodeId);
  return {
    client,
    links: own && linksOf(own.links),
    async close() {
      giver.close();
      await client.close();
      await cluster.close();
      run.leave();
    },
  };
}

/** Of brokers that are given away at the same time the rest might have no quorum: one after the other. */
let giving: Promise<unknown> = Promise.resolve();

/** Reads the name of a broker, stops it, says so, and waits until the other process has it running. */
async function give(cluster: EmbeddedCluster, socket: Socket): Promise<void> {
  socket.on('error', () => undefined);
  for await (const id of createInterface({ input: socket })) {
    giving = giving.then(async () => {
      await cluster.brokers.find((broker) => broker.id === id)?.stop();
      if (socket.destroyed) return;
      socket.write('yours\n');
      socket.setTimeout(TAKE_OVER_MS_MAX, () => socket.destroy());
      await once(socket, 'close');
    });
    return;
  }
}

/** Starts the broker of one node, which `taken` has been given away for. */
async function startOne(
  run: HarnessRun,
  brokers: Facts['brokers'],
  nodeId: string,
  log: Log,
  taken: Socket | undefined,
  linksOf: LinksOf,
) {
  const at = brokers[nodeId];
  if (at === undefined) throw new BellwetherError('INTERNAL', `the first process knows no node ${nodeId}`);
  const peers = new Map(Object.entries(brokers).map(([id, { peerAddress }]) => [id, peerAddress]));
  const broker = await startEmbeddedBroker(
    { brokers: [...peers.keys()], data: run.folder, log },
    nodeId,
    at,
    peers,
  );
  taken?.destroy();
  const others = Object.values(brokers).map(({ address }) => address);
  const client = await connect({ brokers: [at.address, ...others], onRetry: () => undefined });
  return {
    client,
    links: linksOf(broker.links),
    async close() {
      await client.close();
      await broker.close();
      run.leave();
    },
  };
}

/** Asks for a broker. Undefined when the first process is gone, and the broker with it. */
async function ask(port: number, nodeId: string): Promise<Socket | undefined> {
  const socket = dial(port, '127.0.0.1');
  try {
    const signal = AbortSignal.timeout(GIVEN_MS_MAX);
    await once(socket, 'connect', { signal });
    socket.write(`${nodeId}\n`);
    await once(socket, 'data', { signal });
    return socket;
  } catch {
    socket.destroy();
    return undefined; // If it has the broker all the same, the data folder is in use, and says so.
  }
}
