/** `bellwether serve`: runs one broker until it receives a termination signal. */
import type { Command } from 'commander';
import { DEFAULT_CLUSTER_NAME, logLevel } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BoundBroker, RunningBroker } from '../../server/start-broker.js';
import { isJournalTailMissing } from '../../storage/fs/storage-errors.js';
import { removedText } from '../launch/broker-exit.js';
import type { GatheredSettings } from '../launch/broker-settings.js';
import type { CliIo } from '../base/io.js';
import { LEADER_BALANCE } from '../launch/leader-balance.js';
import { print } from '../base/output.js';
import { stopSignal } from '../base/stop-signal.js';
import { withEagerCompilation, configureHeapGrowth } from '../launch/v8-flags.js';
import { CorruptSegmentError } from '../../storage/format/corrupt-segment-error.js';

export function addServeCommand(program: Command, io: CliIo): void {
  const serveCommand = program
    .command('serve')
    .description(
      'Run one broker until Ctrl-C or SIGTERM. On SIGTERM, the broker transfers its partition leadership before it exits.',
    )
    .option(
      '--config <file>',
      'JSON config file whose keys are the flag names; command-line flags and BELLWETHER_* environment variables take precedence over the file',
    )
    .option('--check', 'validate the settings, print the value and source of each setting, and exit')
    .option('--id <name>', 'broker ID, unique in the cluster')
    .option('--listen <host:port>', 'listener address for gRPC clients')
    .option('--peer-listen <host:port>', 'listener address for inter-broker traffic')
    .option(
      '--peers <id=host:port,...>',
      'IDs and --peer-listen addresses of all brokers; with --join, a subset of the brokers is sufficient',
    )
    .option('--data <dir>', 'data directory; must not be shared with another broker')
    .option('--join', 'join an existing cluster instead of bootstrapping a new one from --peers');
  addTuningOptions(addTopicOptions(addListenerOptions(serveCommand)))
    .option('--tls-dir <dir>', 'enable TLS with the ca.crt, broker.crt and broker.key in this directory')
    .option('--require-tls', 'fail to start if a non-loopback listener would accept plaintext connections')
    .option('--allow-plaintext', 'with --tls-dir, also accept plaintext connections while migrating to TLS')
    .option(
      '--http-listen <host:port[+]|off>',
      'HTTP listener address for health probes, metrics and the web console; a trailing + selects the next free port if the port is in use (default 127.0.0.1:9701+)',
    )
    .option('--console <off|read|manage>', 'access level of the web console (default read)')
    .option(
      '--console-hosts <name,...>',
      'additional host names that the web console accepts, such as the host name of a reverse proxy',
    )
    .option(
      '--cluster <name>',
      `cluster name; startup fails if the data directory has a different cluster name (default ${DEFAULT_CLUSTER_NAME})`,
    )
    .option('--rack <name>', 'rack or zone of this broker')
    .option(
      '--admins <user,...>',
      'enable authorization with these super users; other users need grants (default: authorization disabled)',
    )
    .option('--leader-balance <on|off>', LEADER_BALANCE.help)
    .option('--leader-balance-cool-down-ms <ms>', LEADER_BALANCE.coolDownHelp)
    .option('--retention-check-ms <ms>', 'interval between retention checks (default 60000)')
    .option(
      '--consumer-session-timeout-ms <ms>',
      'session timeout of Kafka consumers with group.protocol=consumer (default 45000)',
    )
    .option(
      '--disk-reserve-bytes <n>',
      'reject produce requests while free disk space is below this size (default 268435456)',
    )
    .option(
      '--feature-level <n>',
      'maximum feature level that this broker advertises; to allow rollback of an upgrade, set this flag to the current feature level of the cluster',
    )
    .option(
      '--feature-level-delay-ms <ms>',
      'time to wait after the last broker is upgraded before the cluster raises its feature level (default 600000)',
    )
    .action((flags: Readonly<Record<string, unknown>>, command: Command) => serve(io, flags, command));
}

function addTuningOptions(command: Command): Command {
  return command
    .option(
      '--heartbeat-timeout-min-ms <ms>',
      'shortest silence after which a broker is considered failed (default 150)',
    )
    .option(
      '--heartbeat-timeout-max-ms <ms>',
      'silence after which a broker is considered failed even if all brokers are slow (default 5000)',
    )
    .option(
      '--disk-timeout-min-ms <ms>',
      'shortest disk stall after which this broker resigns its leaderships (default 500)',
    )
    .option(
      '--disk-timeout-max-ms <ms>',
      'disk stall after which this broker resigns even if all disks are slow (default 30000)',
    )
    .option(
      '--catch-up-bytes-per-second <n>',
      'throttle for replication to out-of-sync followers (default 0: unlimited)',
    )
    .option(
      '--memory-pool-bytes <n>',
      'memory for requests, responses and replication in flight (default 1073741824)',
    );
}

function addListenerOptions(command: Command): Command {
  return command
    .option('--advertise <host:port>', 'address advertised to gRPC clients (default: --listen)')
    .option(
      '--kafka-listen <host:port[+]>',
      'listener address for Kafka clients; a trailing + selects the next free port if the port is in use (default: disabled)',
    )
    .option('--kafka-advertise <host:port>', 'address advertised to Kafka clients (default: --kafka-listen)')
    .option(
      '--outside-listen <host:port>',
      "external listener address for gRPC clients, for example clients outside the brokers' container network",
    )
    .option(
      '--outside-advertise <host:port>',
      'address advertised to external gRPC clients (default: --outside-listen)',
    )
    .option('--kafka-outside-listen <host:port>', 'external listener address for Kafka clients')
    .option(
      '--kafka-outside-advertise <host:port>',
      'address advertised to external Kafka clients (default: --kafka-outside-listen)',
    );
}

async function serve(io: CliIo, flags: Readonly<Record<string, unknown>>, command: Command): Promise<void> {
  const settings = await loadSettings(io, flags, command);
  if (flags['check'] === true) return check(io, settings);
  const { config } = settings;
  const { createLog } = await import('../base/logger.js');
  const [{ bindBroker }, { rejoin }] = await withEagerCompilation(() =>
    Promise.all([import('../../server/start-broker.js'), import('../../server/rejoin.js')]),
  );
  configureHeapGrowth();
  const log = createLog(config.id, logLevel(io.env));
  for (const warning of settings.warnings) log('warn', warning);
  log('info', 'settings', settings.bySource);
  const stop = stopSignal(['SIGINT', 'SIGTERM']);
  const launcher = watchParentProcess();
  let bound: BoundBroker | undefined;
  const onHangUp = (): void => {
    log('info', 'got SIGHUP: reloading TLS certificates; send SIGTERM to stop the broker');
    void bound?.reloadCertificates();
  };
  process.on('SIGHUP', onHangUp);
  let fail: (error: BellwetherError) => void = () => undefined;
  const failed = new Promise<never>((_, reject) => {
    fail = reject;
  });
  failed.catch(() => undefined);
  const bootstrap = config.join ? [] : [...config.peers.keys()];
  const start = { config, bootstrap, log, onFatal: fail };
  const stopped = Promise.race([stop.received, launcher.ended]);
  let hasServed = false;
  try {
    const startBroker = async (): Promise<RunningBroker> => {
      bound = await bindBroker(start);
      return bound.start(config.peers);
    };
    const running = await startBroker().catch(async (error: unknown) => {
      if (!isJournalTailMissing(error) && !(error instanceof CorruptSegmentError)) throw error;
      await bound?.close();
      bound = undefined;
      return (await rejoin(start, error, stopped)) ? startBroker() : undefined;
    });
    if (running === undefined || bound === undefined) return;
    const { address: clients, peerAddress: peers, kafkaAddress: kafka, httpAddress: http, outside } = bound;
    const { consoleUrl } = bound;
    log('info', 'listening', { clients, peers, kafka, http, consoleUrl, outside, data: config.data });
    void running.ready.then(() => {
      hasServed = running.broker.isServing;
      log('info', 'serving', { clusterId: running.broker.cluster.state.clusterId });
    });
    const signal = await Promise.race([stopped, failed]);
    log('info', 'stopping', { signal });
    // Skip the leadership transfer on SIGINT. Ctrl-C usually stops the whole cluster, so no broker would remain to
    // become the leader.
    if (signal === 'SIGTERM') log('info', 'leadership transferred', { ledStill: await running.drain() });
  } catch (error) {
    const end = hasServed ? removedText(error) : undefined;
    if (end === undefined) throw error;
    await io.stderr.write(`bellwether: ${end}\n`);
  } finally {
    await bound?.close();
    stop.dispose();
    launcher.dispose();
    process.off('SIGHUP', onHangUp);
  }
}

/**
 * Watches for the exit of the parent process, so that the broker is not orphaned. Applies if a parent such as `up`
 * spawned the broker with an IPC channel. `ended` resolves when the parent exits for any reason.
 */
function watchParentProcess(): { readonly ended: Promise<string>; dispose(): void } {
  let notify: () => void = () => undefined;
  const ended = new Promise<string>((resolve) => {
    notify = () => resolve('parent process exited');
  });
  if (process.connected) process.once('disconnect', notify);
  return {
    ended,
    dispose() {
      // Remove the listener, because an IPC channel with a listener keeps the process alive.
      process.off('disconnect', notify);
    },
  };
}

async function loadSettings(
  io: CliIo,
  flags: Readonly<Record<string, unknown>>,
  command: Command,
): Promise<GatheredSettings> {
  const { gatherSettings } = await import('../launch/broker-settings.js');
  try {
    return await gatherSettings(flags, io.env);
  } catch (error) {
    if (error instanceof BellwetherError) command.error(`error: ${error.message}`);
    throw error;
  }
}

/**
 * Implements `--check`: validates the certificates and prints the settings without starting the broker.
 *
 * @throws BellwetherError TLS_FILES_UNUSABLE
 */
async function check(io: CliIo, { config, effectiveSettings, warnings }: GatheredSettings): Promise<void> {
  const { brokerFiles, readTlsFiles } = await import('../../security/tls-files.js');
  if (config.tlsDir !== undefined) await readTlsFiles(brokerFiles(config.tlsDir));
  const { securityWarnings } = await import('../../server/security-warnings.js');
  const exposed = config.tlsDir === undefined ? securityWarnings(config, undefined) : [];
  for (const warning of [...warnings, ...exposed]) {
    await io.stderr.write(`bellwether: ${warning}\n`);
  }
  const rows = effectiveSettings.map(({ name, value, from }) => [name, value, from]);
  const section = { name: 'setting', head: ['setting', 'value', 'from'], rows };
  await print(io.stdout, 'table', { document: effectiveSettings, sections: [section] });
}

function addTopicOptions(command: Command): Command {
  return command
    .option('--default-partitions <n>', 'default number of partitions for new topics (default 1)')
    .option(
      '--auto-create-topics <true|false>',
      'let Kafka clients create topics by using them (default true)',
    )
    .option(
      '--min-replication-factor <n>',
      'round the replication factor of new topics up to this value (default 1)',
    );
}
