/**
 * Runs a cluster for a test harness that starts one bridge process per node. The first process starts all brokers.
 * Each later process takes over the broker of its own node and reuses that broker's addresses and data directory.
 * If the harness kills and restarts a process, the new process restarts the node's broker.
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
import { joinRun, type HarnessRun } from './harness-run.js';

/**
 * Maximum time in milliseconds to wait for a released broker to start in its new process. The next broker is
 * released after that.
 */
const TAKE_OVER_MS_MAX = 10_000;

/** Addresses of a broker's client and inter-broker listeners, as HOST:PORT. */
interface Addresses {
  readonly address: string;
  readonly peerAddress: string;
}

/**
 * Maximum time in milliseconds to wait for the first process to release a broker. Includes the time spent queued
 * behind earlier requests.
 */
const RELEASE_TIMEOUT_MS = 30_000;

/** Cluster information that the first process publishes to the other processes. */
interface ClusterInfo {
  readonly brokers: Readonly<Record<string, Addresses>>;
  /** Port that the first process listens on for broker release requests. */
  readonly port: number;
}

type Log = NonNullable<EmbeddedClusterOptions['log']>;

/**
 * Returns a function that starts or joins the cluster for the current harness run.
 *
 * @param followsNetwork - Whether a network partition in the harness also disconnects the node's broker from its
 * peers.
 */
export function harnessCluster(log: Log, followsNetwork: boolean): OpenCluster {
  return async (nodeIds, nodeId) => {
    for (;;) {
      const run = await joinRun(nodeId, nodeIds);
      try {
        const linksOf: LinksOf = (links) =>
          followsNetwork
            ? {
                peers: nodeIds.filter((id) => id !== nodeId),
                sever: (peer) => links.sever(peer),
                restore: (peer) => links.restore(peer),
              }
            : undefined;
        if (run.isFirst) return await startAll(run, nodeIds, nodeId, log, linksOf);
        const published = await run.awaitPublished();
        if (published !== undefined) {
          const { brokers, port } = published.facts as ClusterInfo;
          const taken = published.isPublisherAlive ? await requestBroker(port, nodeId) : undefined;
          return await startOne(run, brokers, nodeId, log, taken, linksOf);
        }
      } catch (error) {
        run.leave();
        throw error;
      }
      run.leave(); // The first process exited before the cluster started, so retry.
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
  const cluster = await startEmbeddedCluster({ brokers: nodeIds, data: run.directory, log });
  const client = await connect({
    brokers: cluster.brokers.map(({ address }) => address),
    // Do not log retries: the harness injects faults on purpose, and each response reports its outcome.
    onRetry: () => undefined,
  });
  const releaseServer = createServer((socket) => void releaseBroker(cluster, socket)).unref();
  releaseServer.listen(0, '127.0.0.1');
  await once(releaseServer, 'listening');
  const brokers: Record<string, Addresses> = {};
  for (const { id, address, peerAddress } of cluster.brokers) brokers[id] = { address, peerAddress };
  run.publish({ brokers, port: (releaseServer.address() as AddressInfo).port } satisfies ClusterInfo);
  const own = cluster.brokers.find(({ id }) => id === nodeId);
  return {
    client,
    links: own && linksOf(own.links),
    async close() {
      releaseServer.close();
      await client.close();
      await cluster.close();
      run.leave();
    },
  };
}

/** Serializes broker releases. Stopping several brokers concurrently could leave the cluster without a quorum. */
let releaseQueue: Promise<unknown> = Promise.resolve();

/**
 * Handles a broker release request. Reads the broker ID, stops that broker and sends a confirmation. Then waits
 * until the requesting process has started the broker.
 */
async function releaseBroker(cluster: EmbeddedCluster, socket: Socket): Promise<void> {
  socket.on('error', () => undefined);
  for await (const id of createInterface({ input: socket })) {
    releaseQueue = releaseQueue.then(async () => {
      await cluster.brokers.find((broker) => broker.id === id)?.stop();
      if (socket.destroyed) return;
      socket.write('yours\n');
      socket.setTimeout(TAKE_OVER_MS_MAX, () => socket.destroy());
      await once(socket, 'close');
    });
    return;
  }
}

/**
 * Starts one node's broker in this process. Then notifies the first process by closing `taken`, the connection that
 * carried the release request.
 */
async function startOne(
  run: HarnessRun,
  brokers: ClusterInfo['brokers'],
  nodeId: string,
  log: Log,
  taken: Socket | undefined,
  linksOf: LinksOf,
) {
  const at = brokers[nodeId];
  if (at === undefined)
    throw new BellwetherError(
      'INTERNAL',
      `node ${nodeId} is not a member of the cluster that the first bridge process started`,
    );
  const peers = new Map(Object.entries(brokers).map(([id, { peerAddress }]) => [id, peerAddress]));
  const broker = await startEmbeddedBroker(
    { brokers: [...peers.keys()], data: run.directory, log },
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

/**
 * Asks the first process to release a broker, and returns the open connection. Returns undefined if the request
 * fails. A failure normally means that the first process and its brokers have exited.
 */
async function requestBroker(port: number, nodeId: string): Promise<Socket | undefined> {
  const socket = dial(port, '127.0.0.1');
  try {
    const signal = AbortSignal.timeout(RELEASE_TIMEOUT_MS);
    await once(socket, 'connect', { signal });
    socket.write(`${nodeId}\n`);
    await once(socket, 'data', { signal });
    return socket;
  } catch {
    socket.destroy();
    return undefined; // Ignoring the error is safe. If the broker is still running, the data directory lock prevents this process from starting it.
  }
}
