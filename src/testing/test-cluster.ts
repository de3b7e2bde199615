/** Entry point of `bellwether/testing`, which runs an in-process cluster for application tests. */
import { connect } from '../client/connect.js';
import { checkedChoice, checkedOption, checkNames } from '../client/base/checked-option.js';
import type { BellwetherClient, ConnectOptions, TlsOptions } from '../client/types/types.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { startEmbeddedCluster } from './embedded-cluster.js';
import { invariant } from '../base/invariant.js';
import type { EmbeddedBroker, EmbeddedCluster } from './embedded-cluster.js';
import { BROKERS_MAX } from '../base/limits.js';

/** Options for `startCluster`. */
export interface TestClusterOptions {
  /**
   * Number of brokers, from 1 to 7. Their IDs are n1, n2 and so on. Defaults to 3, which tolerates one broker
   * failure.
   */
  readonly brokers?: number;
  /** Whether to enable TLS with generated certificates. Defaults to false. */
  readonly tls?: boolean;
}

/**
 * A running test cluster of real brokers. Each broker has its own loopback ports and temporary data directory. All
 * brokers run in this process and share its event loop.
 */
export interface TestCluster extends AsyncDisposable {
  /** gRPC address of every broker, as HOST:PORT, for the `brokers` option of `connect`. */
  readonly bootstrap: readonly string[];
  /** Kafka listener address of every broker, as HOST:PORT, for Kafka clients such as kafkajs. */
  readonly kafkaBrokers: readonly string[];
  /**
   * CA and client certificate of the user "admin", for the `tls` option of `connect`. The `client` method uses
   * these options automatically. Undefined if TLS is disabled.
   */
  readonly tls: TlsOptions | undefined;
  /** IDs of the running brokers, in order. */
  readonly brokers: readonly string[];
  /** Creates a client for this cluster. The client is closed when the cluster stops. */
  client(options?: Omit<ConnectOptions, 'brokers'>): Promise<BellwetherClient>;
  /**
   * Stops a broker immediately, without transferring leadership. Committed records remain available on the other
   * replicas.
   */
  kill(broker: string): Promise<void>;
  /**
   * Restarts a killed broker with the same addresses and data directory. Resolves when the broker has rejoined the
   * cluster. The broker starts as a follower of all its partitions and catches up with the leaders.
   *
   * @throws BellwetherError INVALID_REQUEST if the broker is running, or if its link to a peer is cut. Call `heal`
   * to restore links.
   */
  restart(broker: string): Promise<void>;
  /**
   * Kills the leader of a partition and resolves with its broker ID. The remaining replicas then elect a new
   * leader.
   */
  killLeader(topic: string, partition: number): Promise<string>;
  /**
   * Simulates a network partition between a broker and all of its peers. Clients can still reach the broker, but it
   * steps down as leader and rejects writes. Use this method instead of SIGSTOP, which cannot pause an in-process
   * broker.
   */
  isolate(broker: string): void;
  /** Simulates a network partition between two brokers by cutting their link in both directions. */
  cut(one: string, other: string): void;
  /** Ends all simulated network partitions created by `isolate` or `cut`. */
  heal(): void;
  /**
   * Closes the clients, stops the brokers and deletes their data. This method is idempotent, and `await using`
   * calls it automatically.
   */
  stop(): Promise<void>;
}

/**
 * Starts a test cluster and resolves when every broker is ready. The cluster keeps the process alive until `stop`
 * is called.
 *
 * @throws BellwetherError INVALID_REQUEST if `brokers` is out of range or an option is unknown.
 */
export async function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkNames('startCluster', options, { brokers: true, tls: true });
  const count = checkedOption('brokers', options.brokers ?? 3, 1, BROKERS_MAX);
  const names = Array.from({ length: count }, (_, n) => `n${n + 1}`);
  return testCluster(
    await startEmbeddedCluster({
      brokers: names,
      tls: checkedChoice('tls', options.tls ?? false, [true, false]),
    }),
  );
}

function testCluster(cluster: EmbeddedCluster): TestCluster {
  const bootstrap = cluster.brokers.map(({ address }) => address);
  const running = cluster.brokers.map(({ id }) => id);
  const clients = new Set<BellwetherClient>();
  const { tls } = cluster;
  const security = tls === undefined ? {} : { tls };
  let stopping: Promise<void> | undefined;
  const links = new Links(cluster);
  const client: TestCluster['client'] = async (options) => {
    const made = await connect({ ...security, ...options, brokers: bootstrap });
    clients.add(made);
    return made;
  };
  const kill: TestCluster['kill'] = async (broker) => {
    running.splice(indexOf(running, broker), 1);
    await brokerOf(cluster, broker).kill();
  };
  const restart: TestCluster['restart'] = async (broker) => {
    if (stopping !== undefined) throw invalidBroker('the cluster has been stopped');
    const known = cluster.brokers.find(({ id }) => id === broker);
    if (known === undefined) throw invalidBroker(`broker ${broker} does not exist`);
    if (running.includes(broker)) throw invalidBroker(`broker ${broker} is already running`);
    if (links.isCut(broker))
      throw invalidBroker(`broker ${broker} is partitioned: call heal() before restarting it`);
    await known.restart();
    const ids = cluster.brokers.map(({ id }) => id);
    running.splice(0, running.length, ...ids.filter((id) => id === broker || running.includes(id)));
  };
  const stop = (): Promise<void> => {
    stopping ??= (async () => {
      for (const each of clients) await each.close();
      await cluster.close();
    })();
    return stopping;
  };
  return {
    bootstrap,
    kafkaBrokers: cluster.brokers.map(({ kafkaAddress }) => kafkaAddress),
    tls,
    brokers: running,
    client,
    kill,
    restart,
    async killLeader(topic, partition) {
      const lookupClient = await connect({ ...security, brokers: bootstrap });
      try {
        const { leader } = await lookupClient.partitionLeader({ topic, partition });
        await kill(leader);
        return leader;
      } finally {
        await lookupClient.close();
      }
    },
    isolate(broker) {
      indexOf(running, broker);
      for (const { id } of cluster.brokers) if (id !== broker) links.cut(broker, id);
    },
    cut(one, other) {
      indexOf(running, one);
      indexOf(running, other);
      links.cut(one, other);
    },
    heal() {
      links.heal();
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/** Tracks which inter-broker links are cut. */
class Links {
  readonly #cluster: EmbeddedCluster;
  readonly #cuts: [string, string][] = [];

  constructor(cluster: EmbeddedCluster) {
    this.#cluster = cluster;
  }

  isCut(broker: string): boolean {
    return this.#cuts.flat().includes(broker);
  }

  cut(one: string, other: string): void {
    brokerOf(this.#cluster, one).links.sever(other);
    brokerOf(this.#cluster, other).links.sever(one);
    this.#cuts.push([one, other]);
  }

  heal(): void {
    for (const [one, other] of this.#cuts.splice(0)) {
      brokerOf(this.#cluster, one).links.restore(other);
      brokerOf(this.#cluster, other).links.restore(one);
    }
  }
}

function brokerOf(cluster: EmbeddedCluster, name: string): EmbeddedBroker {
  const broker = cluster.brokers.find(({ id }) => id === name);
  invariant(broker !== undefined, 'the test cluster has no broker with this ID', { name });
  return broker;
}

function indexOf(running: readonly string[], broker: string): number {
  const index = running.indexOf(broker);
  if (index >= 0) return index;
  throw invalidBroker(`broker ${broker} is not running; running brokers: ${running.join(', ')}`);
}

function invalidBroker(message: string): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', message, { metadata: { field: 'broker' } });
}
