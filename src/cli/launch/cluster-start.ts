/** Waits for a local cluster to start and returns its metadata. */

import { type BellwetherClient, type ClusterMetadata, connect, type TlsOptions } from '../../client/index.js';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** Interval in milliseconds between metadata polls during startup. */
const POLL_INTERVAL_MS = 50;
/** Timeout of each metadata request in milliseconds. */
const POLL_TIMEOUT_MS = 1_000;

export interface Member {
  readonly id: string;
  /** Address of the client listener, as HOST:PORT. */
  readonly address: string;
}

export interface StartingCluster {
  /** Returns the local brokers that are still running and might be cluster members. */
  readonly members: () => readonly Member[];
  /** TLS options for clients. Omit to connect without TLS. */
  readonly tls?: TlsOptions | undefined;
  /** Signal that cancels the wait. A cancelled wait throws the signal's abort reason. */
  readonly aborted: AbortSignal;
  /** Timeout of each wait in milliseconds. */
  readonly timeoutMs: number;
}

/**
 * Waits until every local broker knows the controller and sees all other local brokers as alive. This ensures that
 * new topics get their preferred leaders. The wait ignores brokers that exit because they were removed from the
 * cluster. On timeout, returns the latest metadata if the cluster has a controller.
 *
 * @throws BellwetherError NO_LEADER if no controller is elected before the timeout.
 */
export async function clusterStarted(starting: StartingCluster): Promise<ClusterMetadata> {
  const clients = new Map<string, BellwetherClient>();
  const security = starting.tls && { tls: starting.tls };
  const view = async ({ address }: Member): Promise<ClusterMetadata | undefined> => {
    const client =
      clients.get(address) ?? (await connect({ ...security, brokers: [address], onRetry: () => undefined }));
    clients.set(address, client);
    return client.metadata([], { timeoutMs: POLL_TIMEOUT_MS }).catch(() => undefined);
  };
  try {
    let known: ClusterMetadata | undefined;
    const complete = await pollUntil(starting, async () => {
      const members = starting.members();
      const views = await Promise.all(members.map(view));
      const led = views.filter((each) => each?.controller !== undefined);
      known = led[0] ?? views.find((each) => each !== undefined) ?? known;
      return members.length > 0 && views.every((each) => seesAllAlive(each, members));
    });
    if (known !== undefined && (complete || known.controller !== undefined)) return known;
    throw notStarted(known);
  } finally {
    await Promise.all([...clients.values()].map((client) => client.close()));
  }
}

/**
 * Waits for partition leaders to be elected, and returns the metadata. Ignores partitions that do not have a quorum
 * of replicas online. A timeout is not an error: the caller reports the leaderless partitions, and the other
 * partitions remain usable.
 */
export async function waitForPartitionLeaders(
  client: BellwetherClient,
  starting: StartingCluster,
  first: ClusterMetadata,
): Promise<ClusterMetadata> {
  let known = first;
  await pollUntil(starting, async () => {
    known = (await client.metadata([], { timeoutMs: POLL_TIMEOUT_MS }).catch(() => undefined)) ?? known;
    return known.topics.every(({ partitions }) =>
      partitions.every((each) => each.leader !== undefined || !hasMajorityOnline(each)),
    );
  });
  return known;
}

function hasMajorityOnline(partition: ClusterMetadata['topics'][number]['partitions'][number]): boolean {
  return partition.offlineReplicas.length * 2 < partition.replicas.length;
}

function seesAllAlive(view: ClusterMetadata | undefined, members: readonly Member[]): boolean {
  if (view?.controller === undefined) return false;
  return members.every(({ id }) => view.brokers.some((broker) => broker.id === id && broker.alive));
}

/** Polls until the condition holds. Returns false on timeout. */
async function pollUntil(
  { aborted, timeoutMs }: StartingCluster,
  condition: () => Promise<boolean>,
): Promise<boolean> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    const seen = await condition();
    if (aborted.aborted) throw aborted.reason;
    if (seen) return true;
    if (performance.now() > deadlineMs) return false;
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}

function notStarted(known: ClusterMetadata | undefined): BellwetherError {
  const missing = (known?.brokers ?? []).filter(({ alive }) => !alive).map(({ id }) => id);
  const text = missing.length === 0 ? '' : `; brokers that are down or unreachable: ${missing.join(', ')}`;
  return new BellwetherError('NO_LEADER', `the cluster did not start: no controller was elected${text}`);
}
