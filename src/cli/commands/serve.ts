/** `bellwether serve`: one broker, until it is told to stop. */
import type { Command } from 'commander';
import { DEFAULT_CLUSTER_NAME, logLevel } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { BoundBroker, RunningBroker } from '../../server/start-broker.js';
import { hasForgotten } from '../../storage/fs/storage-errors.js';
import { removedText } from '../launch/broker-end.js';
import type { GatheredSettings } from '../launch/broker-settings.js';
import type { CliIo } from '../base/io.js';
import { LEADER_BALANCE } from '../launch/leader-balance.js';
import { print } from '../base/output.js';
import { stopSignal } from '../base/stop-signal.js';
import { compiledAhead, letHeapGrow } from '../launch/v8-flags.js';
import { DamagedSegmentError } from '../../storage/format/damaged-segment-error.js';

export function addServeCommand(program: Command, io: CliIo): void {
  program
    .command('serve')
    .description('Run one broker until Ctrl-C or SIGTERM; after SIGTERM it hands over what it leads first.')
    .option(
      '--config <file>',
      'settings as JSON, by the names of these flags; flags and BELLWETHER_... go before it',
    )
    .option('--check', 'only check the settings, and show them with where each comes from')
    .option('--id <name>', 'name of this broker, unique in the cluster')
    .option('--listen <host:port>', 'where clients reach it')
    .option('--peer-listen <host:port>', 'where the other brokers reach it')
    .option('--peers <id=host:port,...>', 'every broker and its --peer-listen; with --join, some of them')
    .option('--data <dir>', 'folder for its data; one broker each')
    .option('--join', 'join an existing cluster instead of beginning one with --peers')
    .option('--advertise <host:port>', 'address that clients are told (default: --listen)')
    .option(
      '--kafka-listen <host:port[+]>',
      "where Kafka's clients reach it, with + at that port or the next free one (default: nowhere)",
    )
    .option(
      '--kafka-advertise <host:port>',
      "address that Kafka's clients are told (default: --kafka-listen)",
    )
    .option(
      '--outside-listen <host:port>',
      'where clients reach it from outside of the network that the brokers share, as that of containers',
    )
    .option('--outside-advertise <host:port>', 'address that those are told (default: --outside-listen)')
    .option('--kafka-outside-listen <host:port>', "the same for Kafka's clients")
    .option('--kafka-outside-advertise <host:port>', '(default: --kafka-outside-listen)')
    .option('--tls-dir <dir>', 'speak TLS with the ca.crt, broker.crt and broker.key in this folder')
    .option('--require-tls', 'do not start where other machines would reach it without TLS')
    .option('--allow-plaintext', 'with --tls-dir: take callers without TLS too, while a cluster moves to it')
    .option(
      '--http-listen <host:port[+]|off>',
      'where probes, metrics and the console are served, with + as above (default 127.0.0.1:9701+)',
    )
    .option('--console <off|read|manage>', 'what people may do in the console (default read)')
    .option('--console-hosts <name,...>', 'further names by which browsers call it, as behind a proxy')
    .option('--default-partitions <n>', 'partitions of a topic that is created without a number (default 1)')
    .option('--cluster <name>', `guards against mixing data folders (default ${DEFAULT_CLUSTER_NAME})`)
    .option('--rack <name>', 'rack or zone of this broker')
    .option(
      '--admins <user,...>',
      'users who may do everything; others may do what was granted (default: everybody)',
    )
    .option('--leader-balance <on|off>', LEADER_BALANCE.help)
    .option('--leader-balance-cool-down-ms <ms>', LEADER_BALANCE.coolDownHelp)
    .option('--retention-check-ms <ms>', 'pause between two looks for records to delete (default 60000)')
    .option(
      '--disk-reserve-bytes <n>',
      'records are refused while less of the disk is free (default 268435456)',
    )
    .option('--feature-level <n>', 'highest feature level that it may know, so that an upgrade can be undone')
    .option(
      '--feature-level-delay-ms <ms>',
      'how long after the last broker was upgraded the level rises (default 600000)',
    )
    .action((flags: Readonly<Record<string, unknown>>, command: Command) => serve(io, flags, command));
}

async function serve(io: CliIo, flags: Readonly<Record<string, unknown>>, command: Command): Promise<void> {
  const settings = await gathered(io, flags, command);
  if (flags['check'] === true) return check(io, settings);
  const { config } = settings;
  const { createLog } = await import('../base/logger.js');
  const [{ bindBroker }, { rejoin }] = await compiledAhead(() =>
    Promise.all([import('../../server/start-broker.js'), import('../../server/rejoin.js')]),
  );
  letHeapGrow();
  const log = createLog(config.id, logLevel(io.env));
  for (const warning of settings.warnings) log('warn', warning);
  log('info', 'settings', settings.bySource);
  const stop = stopSignal(['SIGINT', 'SIGTERM']);
  const launcher = launcherEnd();
  let bound: BoundBroker | undefined;
  const onHangUp = (): void => {
    log('info', 'got SIGHUP: looks at its certificates, and goes on; SIGTERM stops it');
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
    const begin = async (): Promise<RunningBroker> => {
      bound = await bindBroker(start);
      return bound.start(config.peers);
    };
    const running = await begin().catch(async (error: unknown) => {
      if (!hasForgotten(error) && !(error instanceof DamagedSegmentError)) throw error;
      await bound?.close();
      bound = undefined;
      return (await rejoin(start, error, stopped)) ? begin() : undefined;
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
    // Ctrl-C ends a whole cluster at once as a rule, where nobody is left to take over.
    if (signal === 'SIGTERM') log('info', 'handed over', { ledStill: await running.drain() });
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

/** A broker that another process forked, as `up` does, ends with that process, however that ends. */
function launcherEnd(): { readonly ended: Promise<string>; dispose(): void } {
  let notify: () => void = () => undefined;
  const ended = new Promise<string>((resolve) => {
    notify = () => resolve('the process that started it has ended');
  });
  if (process.connected) process.once('disconnect', notify);
  return {
    ended,
    dispose() {
      // Without a listener the channel keeps no process alive.
      process.off('disconnect', notify);
    },
  };
}

async function gathered(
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

/** Looks at the settings and the certificates, and touches nothing. @throws BellwetherError TLS_FILES_UNUSABLE */
async function check(io: CliIo, { config, inForce, warnings }: GatheredSettings): Promise<void> {
  const { brokerFiles, readTlsFiles } = await import('../../security/tls-files.js');
  if (config.tlsDir !== undefined) await readTlsFiles(brokerFiles(config.tlsDir));
  const { securityWarnings } = await import('../../server/security-warnings.js');
  const exposed = config.tlsDir === undefined ? securityWarnings(config, undefined) : [];
  for (const warning of [...warnings, ...exposed]) {
    await io.stderr.write(`bellwether: ${warning}\n`);
  }
  const rows = inForce.map(({ name, value, from }) => [name, value, from]);
  const section = { name: 'setting', head: ['setting', 'value', 'from'], rows };
  await print(io.stdout, 'table', { document: inForce, sections: [section] });
}
