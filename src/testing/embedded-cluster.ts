/**
 * A whole cluster in this process: a real broker for every name, each with its own gRPC ports on
 * loopback and its own journal in a temporary folder.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LeaderBalanceConfig } from '../server/broker-config.js';
import { DEFAULT_CLUSTER_NAME } from '../base/config.js';
import type { BellwetherError } from '../errors/bellwether-error.js';
import { brokerFolder, localCertificates, type UserFiles } from '../security/certificate-folder.js';
import { bindBroker, type BoundBroker, type LogLevel, type RunningBroker } from '../server/start-broker.js';

/** The brokers live for minutes and write little: short files start faster. */
const PREALLOCATE_BYTES = 262_144;

/** Where a broker listens, each HOST:PORT. */
interface Addresses {
  readonly listen: string;
  readonly peerListen: string;
  readonly kafkaListen: string;
  readonly httpListen?: string | undefined;
}

const FREE: Addresses = { listen: '127.0.0.1:0', peerListen: '127.0.0.1:0', kafkaListen: '127.0.0.1:0' };

export interface EmbeddedClusterOptions {
  /** Names of the brokers, in order: the first leads the first partition of the first topic. */
  readonly brokers: readonly string[];
  /** Folder for the data, kept afterwards. Default: a temporary one, removed by `close`. */
  readonly data?: string;
  /** When partitions go back to their preferred leaders. Default: as `bellwether serve`. */
  readonly leaderBalance?: LeaderBalanceConfig;
  /** Pause between two looks for records that are past their retention, in milliseconds. Default: as `bellwether serve`. */
  readonly retentionCheckMs?: number;
  /** Certificates for the brokers and one user, as `bellwether certs` makes them. Default: without TLS. */
  readonly tls?: boolean;
  /** As `--admins` of `bellwether serve`. */
  readonly admins?: readonly string[] | undefined;
  /** With `tls`: as `bellwether serve --allow-plaintext`. Default false. */
  readonly allowPlaintext?: boolean;
  /** Partitions of a topic that is created without a number. Default: as `bellwether serve`. */
  readonly defaultPartitions?: number;
  /** Serves HTTP too, with a console that may do so much. Default: without. */
  readonly console?: 'read' | 'manage';
  readonly log?: (level: LogLevel, message: string, facts?: Readonly<Record<string, unknown>>) => void;
}

export interface EmbeddedBroker {
  readonly id: string;
  /** HOST:PORT for clients. */
  readonly address: string;
  /** HOST:PORT for the other brokers. */
  readonly peerAddress: string;
  /** HOST:PORT for Kafka's clients. */
  readonly kafkaAddress: string;
  /** Where its console is; empty without one. */
  readonly consoleUrl: string;
  /** Stops this one in order, as SIGTERM does: hands over what it leads, and ends. */
  stop(): Promise<void>;
  /** Stops this one without handing over what it leads. */
  kill(): Promise<void>;
  /** Starts one that was stopped or killed again, at its addresses and on its data; resolves once it takes part. */
  restart(): Promise<void>;
  /** This one's side of the links to the others. */
  readonly links: RunningBroker['links'];
}

export interface EmbeddedCluster {
  readonly brokers: readonly EmbeddedBroker[];
  /** What its clients need, for the user "admin"; undefined without TLS. */
  readonly tls: UserFiles | undefined;
  /** Stops all brokers and removes the temporary folder. */
  close(): Promise<void>;
}

/**
 * Starts the cluster; resolves once every broker stands in the cluster metadata.
 *
 * @throws BellwetherError when a broker cannot start; nothing is left behind then.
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
    const startAgain = async ({
      id,
      address,
      peerAddress,
      kafkaAddress = FREE.kafkaListen,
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
        const restart = startAgain(broker);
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
 * Starts one broker of a cluster whose others run in other processes, at given addresses and on the data that it has there.
 * Resolves once it takes part.
 *
 * @throws BellwetherError when it cannot start
 */
export async function startEmbeddedBroker(
  options: EmbeddedClusterOptions & { readonly data: string },
  id: string,
  { address, peerAddress }: Pick<EmbeddedBroker, 'address' | 'peerAddress'>,
  peers: ReadonlyMap<string, string>,
): Promise<RunningBroker> {
  const { failed, fail } = failure();
  const at = { ...FREE, listen: address, peerListen: peerAddress };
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

/** Where the certificates of a cluster are that has its data in `data`. */
function certificatesIn(data: string): string {
  return join(data, 'certs');
}

/** What tells that a broker cannot start; nobody need listen. */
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
    peerAddress,
    kafkaAddress = '',
    consoleUrl = '',
  }: Pick<BoundBroker, 'peerAddress' | 'kafkaAddress' | 'consoleUrl'>,
  startAgain: () => Promise<RunningBroker>,
): EmbeddedBroker & Pick<RunningBroker, 'ready'> {
  let broker = first;
  return {
    id: first.id,
    address: first.address,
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
      broker = await startAgain();
    },
  };
}

function bindOne(
  id: string,
  data: string,
  options: EmbeddedClusterOptions,
  fail: (error: BellwetherError) => void,
  at: Addresses = FREE,
): Promise<BoundBroker> {
  const log = options.log ?? ((): void => undefined);
  return bindBroker({
    config: {
      id,
      cluster: DEFAULT_CLUSTER_NAME,
      ...(options.console !== undefined && { httpListen: FREE.listen, console: options.console }),
      ...at,
      advertise: undefined,
      data: join(data, id),
      ...(options.tls === true && {
        tlsDir: brokerFolder(certificatesIn(data), id),
        allowPlaintext: options.allowPlaintext,
      }),
      rack: '',
      admins: options.admins,
      leaderBalance: options.leaderBalance,
      retentionCheckMs: options.retentionCheckMs,
      defaultPartitions: options.defaultPartitions,
    },
    bootstrap: options.brokers,
    log,
    onFatal: (error: BellwetherError) => {
      log('error', `broker ${id} failed: ${error.message}`, { reason: error.reason });
      fail(error);
    },
    journalPreallocateBytes: PREALLOCATE_BYTES,
  });
}
