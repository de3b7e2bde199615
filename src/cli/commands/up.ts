/** `bellwether up`: runs a local cluster of broker processes until Ctrl-C. */

import { join } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { BellwetherClient, ClusterMetadata } from '../../client/index.js';
import { LOCAL_CLUSTER } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { localCertificates, type UserFiles } from '../../security/certificate-directory.js';
import { integer, nonEmpty } from '../base/arguments.js';
import { type BrokerExit, exitedAsNonMember, startFailed } from '../launch/broker-exit.js';
import type { CliIo } from '../base/io.js';
import { LEADER_BALANCE, onOrOff } from '../launch/leader-balance.js';
import {
  findAddedBrokers,
  type LocalCluster,
  localNames,
  startLocalCluster,
} from '../launch/local-cluster.js';
import { stopSignal } from '../base/stop-signal.js';
import { printStartupSummary, brokerExitText, allBrokersExited, type UpState } from '../launch/up-report.js';
import { COOL_DOWN_MS_MAX, PARTITIONS_MAX } from '../../base/limits.js';

/** Maximum time in milliseconds to wait for all brokers to start serving. */
const START_TIMEOUT_MS = 30_000;
/** A notice is printed if startup takes longer than this many milliseconds. */
const SLOW_START_NOTICE_MS = 3_000;
/** Maximum time in milliseconds to wait for partition leader elections after the brokers have started. */
const ELECT_TIMEOUT_MS = 10_000;
const PORT_MAX = 65_000;

interface Topic {
  readonly name: string;
  readonly partitions: number;
}

interface Flags {
  readonly brokers: number;
  readonly port: number;
  readonly peerPort: number;
  readonly kafkaPort?: number;
  readonly httpPort?: number;
  readonly data: string;
  readonly topic?: readonly Topic[];
  readonly tls?: true;
  readonly console?: 'off' | 'read' | 'manage';
  readonly leaderBalance?: 'on' | 'off';
  readonly leaderBalanceCoolDownMs?: number;
}

export function addUpCommand(program: Command, io: CliIo): void {
  const { brokers, clientPort, peerPort, kafkaPort, httpPort, data } = LOCAL_CLUSTER;
  program
    .command('up')
    .description('Run a local cluster with one process per broker, until Ctrl-C.')
    .option('--brokers <n>', 'number of brokers: 1 to 7', integer(1, 7), brokers)
    .option('--port <n>', 'gRPC client port of the first broker', integer(1, PORT_MAX), clientPort)
    .option('--peer-port <n>', 'inter-broker port of the first broker', integer(1, PORT_MAX), peerPort)
    .option(
      '--kafka-port <n>',
      `Kafka port of the first broker; if the port is in use, the next free port is selected (default: ${kafkaPort})`,
      integer(1, PORT_MAX),
    )
    .option(
      '--http-port <n>',
      `HTTP port of the first broker (health probes, metrics and web console); if the port is in use, the next free port is selected (default: ${httpPort})`,
      integer(1, PORT_MAX),
    )
    .option('--data <dir>', "parent directory of the brokers' data directories", nonEmpty, data)
    .option('--topic <name[:partitions]>', 'topic to create if it does not exist; may be repeated', topicFlag)
    .option('--tls', 'enable TLS with certificates generated in the --data directory')
    .addOption(
      new Option(
        '--console <off|read|manage>',
        'access level of the web console; the console listens only on the loopback interface (default manage)',
      ).choices(['off', 'read', 'manage']),
    )
    .option('--leader-balance <on|off>', LEADER_BALANCE.help, onOrOff)
    .option('--leader-balance-cool-down-ms <ms>', LEADER_BALANCE.coolDownHelp, integer(0, COOL_DOWN_MS_MAX))
    .action((flags: Flags, command: Command) => {
      if (Math.abs(flags.port - flags.peerPort) < flags.brokers) {
        command.error(
          `error: the port ranges that start at --port and --peer-port overlap; each range needs one port per broker, so change --port or --peer-port`,
        );
      }
      if (flags.tls !== true && (io.env['BELLWETHER_ADMINS'] ?? '') !== '') {
        command.error(
          'error: BELLWETHER_ADMINS enables authorization, but no authentication method is configured: add --tls, or create users first',
        );
      }
      return up(io, flags);
    });
}

/** Records the first fatal error of the local cluster and exposes it as a rejected promise and an abort signal. */
class Failure {
  readonly #abort = new AbortController();
  readonly happened: Promise<never>;

  constructor() {
    this.happened = new Promise((_, reject) => {
      this.#abort.signal.addEventListener('abort', () => reject(this.#abort.signal.reason as Error));
    });
    this.happened.catch(() => undefined);
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  report(error: Error): void {
    this.#abort.abort(error);
  }
}

async function up(io: CliIo, flags: Flags): Promise<void> {
  const printLine = (line: string): Promise<void> => io.stdout.write(`${line}\n`);
  const stop = stopSignal();
  const failure = new Failure();
  let started = false;
  const ends = new Map<string, BrokerExit>();
  const addedBrokers = await findAddedBrokers(
    flags.data,
    flags.brokers,
    Math.abs(flags.port - flags.peerPort),
  );
  const certs = flags.tls === true ? join(flags.data, 'certs') : undefined;
  const names = localNames(flags.brokers, addedBrokers);
  const tls = certs === undefined ? undefined : await localCertificates(certs, names);
  const cluster = startLocalCluster({
    brokerCount: flags.brokers,
    addedBrokers,
    certs,
    host: LOCAL_CLUSTER.host,
    clientPort: flags.port,
    peerPort: flags.peerPort,
    kafkaPort: flags.kafkaPort ?? nonOverlappingPort(flags, LOCAL_CLUSTER.kafkaPort),
    httpPort: flags.httpPort ?? nonOverlappingPort(flags, LOCAL_CLUSTER.httpPort),
    data: flags.data,
    serveArgs: serveArgs(flags, io.env['BELLWETHER_CONSOLE']),
    env: io.env,
    onLine: (broker, line) => {
      if (started && (!line.startsWith('{') || line.includes('"level":50'))) {
        void io.stderr.write(`${broker}: ${line}\n`);
      }
    },
    onExit: (broker, end) => {
      if (started) void printLine(brokerExitText(broker, end, cluster.running));
      else ends.set(broker.id, end);
      // An initial broker may have been removed from the cluster since the last run. Its exit must not fail the
      // startup.
      const isRequired = !started && !broker.isAdded && !exitedAsNonMember(end);
      if (isRequired || (!started && cluster.running.length === 0))
        failure.report(startFailed(broker.id, end));
      if (cluster.running.length === 0) failure.report(allBrokersExited());
    },
  });
  const slowStartTimer = setTimeout(() => {
    void io.stderr.write(`bellwether: waiting for the brokers to start (data directory: ${flags.data})\n`);
  }, SLOW_START_NOTICE_MS);
  try {
    const ready = prepare(cluster, { ends, tls, topics: flags.topic ?? [], aborted: failure.signal });
    const first = await Promise.race([ready, stop.received, failure.happened]);
    clearTimeout(slowStartTimer);
    if (typeof first !== 'string') {
      started = true;
      await printStartupSummary(io, first, flags.topic?.[0]?.name);
      await Promise.race([stop.received, failure.happened]);
    }
    await printLine('Stopping.');
  } finally {
    clearTimeout(slowStartTimer);
    failure.report(new BellwetherError('SHUTTING_DOWN', 'the cluster is stopping'));
    await cluster.stop();
    stop.dispose();
  }
}

interface Start {
  /** Brokers that exited during startup, by broker ID. */
  readonly ends: ReadonlyMap<string, BrokerExit>;
  /** TLS files for clients. Undefined if TLS is disabled. */
  readonly tls: UserFiles | undefined;
  readonly topics: readonly Topic[];
  readonly aborted: AbortSignal;
}

/**
 * Waits for the brokers to listen and for the cluster to start, then creates the requested topics. Sends no request
 * before the spawned brokers are listening, because another cluster might be using the same ports.
 */
async function prepare(cluster: LocalCluster, { ends, tls, topics, aborted }: Start): Promise<UpState> {
  await cluster.listening;
  const [{ clusterStarted, waitForPartitionLeaders: partitionsLed }, { connect }] = await Promise.all([
    import('../launch/cluster-start.js'),
    import('../../client/index.js'),
  ]);
  const members = () => cluster.running.filter(({ id }) => !cluster.waiting.has(id));
  const first = await clusterStarted({ members, tls, aborted, timeoutMs: START_TIMEOUT_MS });
  for (const [id, end] of ends) checkStartupExit(cluster, first, id, end);
  const client = await connect({
    brokers: members().map(({ address }) => address),
    ...(tls && { tls }),
  });
  try {
    for (const topic of topics) await ensureTopic(client, topic);
    const metadata = await partitionsLed(
      client,
      { members, tls, aborted, timeoutMs: ELECT_TIMEOUT_MS },
      first,
    );
    const listed = await client.admin.listBrokers().catch(() => []);
    return { cluster, metadata, members: listed, ends, tls };
  } finally {
    await client.close();
  }
}

/**
 * Returns the base port for the Kafka or HTTP listeners, which is normally `usual`. If the resulting port range
 * overlaps the client or inter-broker ports, returns the first port above the client and inter-broker ranges.
 */
function nonOverlappingPort({ brokers, port, peerPort }: Flags, usual: number): number {
  const isInUse = [port, peerPort].some((used) => Math.abs(used - usual) < brokers);
  return isInUse ? Math.max(port, peerPort) + brokers : usual;
}

/** Returns the `serve` arguments that are the same for all brokers. */
function serveArgs(
  { console, leaderBalance, leaderBalanceCoolDownMs: coolDownMs }: Flags,
  consoleInEnvironment = 'manage',
): string[] {
  const args = ['--console', console ?? consoleInEnvironment];
  if (leaderBalance !== undefined) args.push('--leader-balance', leaderBalance);
  return coolDownMs === undefined ? args : [...args, '--leader-balance-cool-down-ms', String(coolDownMs)];
}

/**
 * Checks whether a broker's exit during startup is fatal.
 *
 * @throws BellwetherError if the broker is an initial broker and is still a cluster member.
 */
function checkStartupExit(
  { brokers }: LocalCluster,
  metadata: ClusterMetadata,
  id: string,
  end: BrokerExit,
): void {
  const isFurther = brokers.some((broker) => broker.id === id && broker.isAdded);
  const isMember = metadata.brokers.some((broker) => broker.id === id);
  if (isMember && !isFurther) throw startFailed(id, end);
}

async function ensureTopic(client: BellwetherClient, { name, partitions }: Topic): Promise<void> {
  try {
    await client.admin.createTopic(name, { partitions });
  } catch (error) {
    if (!(error instanceof BellwetherError) || error.reason !== 'TOPIC_ALREADY_EXISTS') throw error;
  }
}

function topicFlag(text: string, before: readonly Topic[] = []): readonly Topic[] {
  const match = /^([A-Za-z0-9._-]+)(?::(\d{1,9}))?$/.exec(text);
  const partitions = Number(match?.[2] ?? 1);
  if (match?.[1] === undefined || partitions < 1 || partitions > PARTITIONS_MAX) {
    throw new InvalidArgumentError(
      `It must be NAME or NAME:PARTITIONS, with 1 to ${PARTITIONS_MAX} partitions.`,
    );
  }
  return [...before, { name: match[1], partitions }];
}
