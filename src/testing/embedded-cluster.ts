/**
 * Runs a cluster of real brokers in this process. Each broker has its own loopback ports and its own data
 * directory.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FAILURE_TIMEOUTS_DEFAULT, type FailureTimeouts } from '../broker/base/broker-options.js';
import type { LeaderBalanceConfig } from '../server/broker-config.js';
import { DEFAULT_CLUSTER_NAME } from '../base/config.js';
import type { BellwetherError } from '../errors/bellwether-error.js';
import {
  brokerCertificateDirectory,
  localCertificates,
  type UserFiles,
} from '../security/certificate-directory.js';
import {
  bindBroker,
  type BoundBroker,
  type LogLevel,
  type RunningBroker,
  type StartOptions,
} from '../server/start-broker.js';

/**
 * Journal preallocation size. Embedded brokers are short-lived and write little, and smaller files speed up
 * startup.
 */
const PREALLOCATE_BYTES = 262_144;

/** For brokers that share one event loop. Its lag is never counted as a peer's silence, so it needs no longer timeout. */
const EMBEDDED_FAILURE_TIMEOUTS: FailureTimeouts = {
  ...FAILURE_TIMEOUTS_DEFAULT,
  heartbeatMsLagging: 0,
};

/** Listener addresses of a broker, each as HOST:PORT. */
interface Addresses {
  readonly listen: string;
  readonly peerListen: string;
  readonly kafkaListen: string;
  readonly httpListen?: string | undefined;
}

const EPHEMERAL_ADDRESSES: Addresses = {
  listen: '127.0.0.1:0',
  peerListen: '127.0.0.1:0',
  kafkaListen: '127.0.0.1:0',
};

export interface EmbeddedClusterOptions {
  /** Broker IDs. The first broker is the preferred leader of partition 0 of the first topic created. */
  readonly brokers: readonly string[];
  /**
   * Data directory. A directory given here is not deleted by `close`. Defaults to a temporary directory that
   * `close` deletes.
   */
  readonly data?: string;
  /** Leader balancing settings. The defaults are the same as for `bellwether serve`. */
  readonly leaderBalance?: LeaderBalanceConfig;
  /** Interval between retention checks in milliseconds. The default is the same as for `bellwether serve`. */
  readonly retentionCheckMs?: number;
  /** Session timeout of KIP-848 members in milliseconds. The default is the same as for `bellwether serve`. */
  readonly consumerSessionTimeoutMs?: number;
  /** Highest feature level to activate, like `bellwether serve --feature-level`. */
  readonly featureLevel?: number;
  /** Delay before a feature level is activated on existing data. The default is the same as for `bellwether serve`. */
  readonly featureLevelDelayMs?: number;
  /** Whether to enable TLS, with generated certificates for the brokers and one user. Defaults to false. */
  readonly tls?: boolean;
  /** Users with the admin permission. Enables authorization, like `bellwether serve --admins`. */
  readonly admins?: readonly string[] | undefined;
  /**
   * Whether to also accept plaintext connections if `tls` is set, like `bellwether serve --allow-plaintext`.
   * Defaults to false.
   */
  readonly allowPlaintext?: boolean;
  /** Default partition count for new topics. The default is the same as for `bellwether serve`. */
  readonly defaultPartitions?: number;
  /** Whether a Kafka Metadata request can create a missing topic. Defaults to true. */
  readonly autoCreateTopics?: boolean | undefined;
  /** Minimum replication factor of new topics. Lower requests are rounded up. Defaults to 1. */
  readonly minReplicationFactor?: number | undefined;
  /**
   * Access mode of the web console. Setting this option enables the HTTP listener. By default, the listener is
   * disabled.
   */
  readonly console?: 'read' | 'manage';
  /** Returns the client addresses that a broker advertises, each as HOST:PORT. Defaults to its listen addresses. */
  readonly advertise?: (id: string) => { readonly grpc: string; readonly kafka: string };
  readonly defersReflection?: boolean;
  readonly wrapService?: StartOptions['wrapService'];
  readonly log?: (level: LogLevel, message: string, facts?: Readonly<Record<string, unknown>>) => void;
}

export interface EmbeddedBroker {
  readonly id: string;
  /** Address for gRPC clients, as HOST:PORT. */
  readonly address: string;
  /** Address for inter-broker connections, as HOST:PORT. */
  readonly peerAddress: string;
  /** Address for Kafka clients, as HOST:PORT. */
  readonly kafkaAddress: string;
  /** URL of the broker's web console. Empty if the console is disabled. */
  readonly consoleUrl: string;
  /** Performs a controlled shutdown, as on SIGTERM: transfers leadership and then stops the broker. */
  stop(): Promise<void>;
  /** Stops the broker without transferring leadership. */
  kill(): Promise<void>;
  /**
   * Restarts a stopped or killed broker with the same addresses and data directory. Resolves when it has rejoined
   * the cluster.
   */
  restart(): Promise<void>;
  /** This broker's links to its peers, for injecting network faults. */
  readonly links: RunningBroker['links'];
}

export interface EmbeddedCluster {
  readonly brokers: readonly EmbeddedBroker[];
  /** TLS files for connecting as the user "admin". Undefined if TLS is disabled. */
  readonly tls: UserFiles | undefined;
  /** Stops all brokers and deletes the temporary directory. */
  close(): Promise<void>;
}

/**
 * Starts the cluster, and resolves when every broker is registered in the cluster metadata.
 *
 * @throws BellwetherError if a broker fails to start. In that case, the other brokers are stopped and the temporary
 * directory is deleted.
 */
export async function startEmbeddedCluster(options: EmbeddedClusterOptions): Promise<EmbeddedCluster> {
  const temporary = options.data === undefined ? await mkdtemp(join(tmpdir(), 'bellwether-')) : undefined;
  const data = options.data ?? temporary ?? '';
  const bound = new Map<string, BoundBroker>();
  const restarts = new Set<Promise<unknown>>();
  const close = async (): Promise<void> => {
    await Promise.allSettled(restarts);
    await Promise.all([...bound.values()].map((broker) => broker.close()));
    if (temporary !== undefined) await rm(temporary, { recursive: true, force: true });
  };
  const { failed, fail } = failure();
  try {
    const tls =
      options.tls === true ? await localCertificates(certificatesIn(data), options.brokers) : undefined;
    for (const id of options.brokers) bound.set(id, await bindOne(id, data, options, fail));
    const peers = new Map([...bound.values()].map(({ id, peerAddress }) => [id, peerAddress]));
    const restartBroker = async ({
      id,
      address,
      peerAddress,
      kafkaAddress = EPHEMERAL_ADDRESSES.kafkaListen,
      httpAddress,
    }: BoundBroker): Promise<RunningBroker> => {
      const again = failure();
      const broker = await bindOne(id, data, options, again.fail, {
        listen: address,
        peerListen: peerAddress,
        kafkaListen: kafkaAddress,
        httpListen: httpAddress,
      });
      bound.set(id, broker);
      const running = broker.start(peers);
      await Promise.race([running.ready, again.failed]);
      return running;
    };
    const brokers = [...bound.values()].map((broker) =>
      embeddedBroker(broker.start(peers), broker, () => {
        const restart = restartBroker(broker);
        restarts.add(restart);
        return restart.finally(() => restarts.delete(restart));
      }),
    );
    await Promise.race([Promise.all(brokers.map(({ ready }) => ready)), failed]);
    return { brokers, tls, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/**
 * Starts a single broker in this process, with the given addresses and an existing data directory. The other
 * brokers of the cluster run in other processes. Resolves when the broker has joined the cluster.
 *
 * @throws BellwetherError if the broker fails to start.
 */
export async function startEmbeddedBroker(
  options: EmbeddedClusterOptions & { readonly data: string },
  id: string,
  { address, peerAddress }: Pick<EmbeddedBroker, 'address' | 'peerAddress'>,
  peers: ReadonlyMap<string, string>,
): Promise<RunningBroker> {
  const { failed, fail } = failure();
  const at = { ...EPHEMERAL_ADDRESSES, listen: address, peerListen: peerAddress };
  const bound = await bindOne(id, options.data, options, fail, at);
  const running = bound.start(peers);
  try {
    await Promise.race([running.ready, failed]);
    return running;
  } catch (error) {
    await bound.close();
    throw error;
  }
}

/** Returns the certificate directory of a cluster whose data directory is `data`. */
function certificatesIn(data: string): string {
  return join(data, 'certs');
}

/**
 * Creates a `failed` promise, and a `fail` function that rejects the promise when a broker cannot start. The
 * promise never causes an unhandled rejection.
 */
function failure(): { readonly failed: Promise<never>; readonly fail: (error: BellwetherError) => void } {
  let fail: (error: BellwetherError) => void = () => undefined;
  const failed = new Promise<never>((_, reject) => {
    fail = reject;
  });
  failed.catch(() => undefined);
  return { failed, fail };
}

function embeddedBroker(
  first: RunningBroker,
  {
    address,
    peerAddress,
    kafkaAddress = '',
    consoleUrl = '',
  }: Pick<BoundBroker, 'address' | 'peerAddress' | 'kafkaAddress' | 'consoleUrl'>,
  restartBroker: () => Promise<RunningBroker>,
): EmbeddedBroker & Pick<RunningBroker, 'ready'> {
  let broker = first;
  return {
    id: first.id,
    address,
    peerAddress,
    kafkaAddress,
    consoleUrl,
    ready: first.ready,
    get links() {
      return broker.links;
    },
    async stop() {
      await broker.drain();
      await broker.close();
    },
    kill: () => broker.close(),
    async restart() {
      broker = await restartBroker();
    },
  };
}

function bindOne(
  id: string,
  data: string,
  options: EmbeddedClusterOptions,
  fail: (error: BellwetherError) => void,
  at: Addresses = EPHEMERAL_ADDRESSES,
): Promise<BoundBroker> {
  const log = options.log ?? ((): void => undefined);
  const advertised = options.advertise?.(id);
  return bindBroker({
    config: {
      failureTimeouts: EMBEDDED_FAILURE_TIMEOUTS,
      id,
      cluster: DEFAULT_CLUSTER_NAME,
      ...(options.console !== undefined && {
        httpListen: EPHEMERAL_ADDRESSES.listen,
        console: options.console,
      }),
      ...at,
      advertise: advertised?.grpc,
      kafkaAdvertise: advertised?.kafka,
      data: join(data, id),
      ...(options.tls === true && {
        tlsDir: brokerCertificateDirectory(certificatesIn(data), id),
        allowPlaintext: options.allowPlaintext,
      }),
      rack: '',
      admins: options.admins,
      leaderBalance: options.leaderBalance,
      retentionCheckMs: options.retentionCheckMs,
      consumerSessionTimeoutMs: options.consumerSessionTimeoutMs,
      featureLevel: options.featureLevel,
      featureLevelDelayMs: options.featureLevelDelayMs,
      defaultPartitions: options.defaultPartitions,
      autoCreateTopics: options.autoCreateTopics,
      minReplicationFactor: options.minReplicationFactor,
    },
    bootstrap: options.brokers,
    log,
    defersReflection: options.defersReflection,
    wrapService: options.wrapService,
    onFatal: (error: BellwetherError) => {
      log('error', `broker ${id} failed: ${error.message}`, { reason: error.reason });
      fail(error);
    },
    journalPreallocateBytes: PREALLOCATE_BYTES,
  });
}
