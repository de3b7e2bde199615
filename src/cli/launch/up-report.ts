/** Formats the output of `bellwether up`: the cluster summary, warnings and suggested next commands. */

import { resolve } from 'node:path';
import type { UserFiles } from '../../security/certificate-directory.js';
import type { BrokerDescription, ClusterMetadata } from '../../client/index.js';
import { DEFAULT_BOOTSTRAP } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { type BrokerExit, exitedAsNonMember } from './broker-exit.js';
import type { CliIo } from '../base/io.js';
import type { LocalBroker, LocalCluster } from './local-cluster.js';
import { print } from '../base/output.js';
import { programName } from '../base/program-name.js';
import { partitionSection } from '../reports/topic-report.js';

/** The state of a local cluster after startup. */
export interface UpState {
  readonly cluster: Pick<
    LocalCluster,
    'brokers' | 'running' | 'waiting' | 'kafkaAddresses' | 'httpAddresses' | 'consoleUrls'
  >;
  readonly metadata: ClusterMetadata;
  /** IDs and inter-broker addresses of all cluster members. Empty if the broker list could not be fetched. */
  readonly members: readonly Pick<BrokerDescription, 'id' | 'peerAddress'>[];
  /** Brokers that exited during startup, by broker ID. */
  readonly ends: ReadonlyMap<string, BrokerExit>;
  /** TLS files for clients. Undefined if TLS is disabled. */
  readonly tls?: UserFiles | undefined;
}

/** Prints the startup summary. `topic` is the topic to use in the suggested commands. */
export async function printStartupSummary(
  io: CliIo,
  state: UpState,
  topic: string | undefined,
): Promise<void> {
  const { cluster, metadata } = state;
  const brokers = cluster.running.map(({ id, address, pid }) => `  ${id}  ${address}  pid ${String(pid)}`);
  await io.stdout.write(
    `Cluster ${metadata.clusterId} is up. Controller: ${metadata.controller ?? 'none'}.\n` +
      `${[...brokers, ...addressLines(cluster), ...notices(state)].join('\n')}\n\n`,
  );
  if (metadata.topics.length > 0) {
    await print(io.stdout, 'table', { document: undefined, sections: [partitionSection(metadata.topics)] });
  }
  await io.stdout.write(
    `\n${certificatesText(state)}${nextSteps(state, topic)}\nCtrl-C stops the cluster.\n`,
  );
}

function addressLines({ running, kafkaAddresses, httpAddresses, consoleUrls }: UpState['cluster']): string[] {
  const kafka = running.flatMap(({ id }) => kafkaAddresses.get(id) ?? []);
  const http = running.flatMap(({ id }) => httpAddresses.get(id) ?? []);
  const consoles = running.flatMap(({ id }) => consoleUrls.get(id) ?? []);
  return [
    ...(consoles.length === 0 ? [] : [`Web console: ${consoles.join(' ')}`]),
    ...(kafka.length === 0 ? [] : [`Kafka clients connect to ${kafka.join(',')}`]),
    ...(http.length === 0 ? [] : [`Metrics: ${http.map((each) => `http://${each}/metrics`).join(' ')}`]),
  ];
}

/** Returns notices about membership changes, unavailable brokers and leaderless partitions. */
export function notices(state: UpState): string[] {
  const { cluster, metadata } = state;
  const absent = metadata.brokers.filter(({ alive }) => !alive).map(({ id }) => unavailableText(state, id));
  const leaderless = metadata.topics.flatMap(({ topic, partitions }) =>
    partitions.filter(({ leader }) => leader === undefined).map(({ partition }) => `${topic}/${partition}`),
  );
  return [
    ...[...state.ends].flatMap(([id, end]) => startupExitText(state, id, end) ?? []),
    ...cluster.brokers.filter(({ id }) => cluster.waiting.has(id)).map(waitingText),
    ...absent,
    ...(leaderless.length === 0 ? [] : [`Warning: partitions without a leader: ${leaderless.join(', ')}`]),
  ];
}

/**
 * Returns the notice for a broker that exited during startup. Returns undefined if the broker is a cluster member
 * and is down, because `unavailableText` reports that case.
 */
function startupExitText({ metadata }: UpState, id: string, end: BrokerExit): string | undefined {
  const member = metadata.brokers.find((broker) => broker.id === id);
  if (member?.alive === true) return `${id} is already running in another process.`;
  if (member !== undefined) return undefined;
  if (exitedAsNonMember(end))
    return `${id} was removed from the cluster; its data directory is no longer used.`;
  return `${id} is not a cluster member and did not start: ${end.errorMessage ?? end.status}`;
}

function waitingText({ id, peerAddress }: LocalBroker): string {
  return `${id} is not a cluster member. To add it, run: ${programName()} broker add ${id}=${peerAddress}`;
}

function unavailableText({ cluster, metadata, members, ends }: UpState, id: string): string {
  if (cluster.running.some((broker) => broker.id === id)) {
    return `Warning: ${id} is running, but the other brokers cannot reach it`;
  }
  const errorMessage = ends.get(id)?.errorMessage;
  const args =
    cluster.brokers.find((broker) => broker.id === id)?.args ??
    serveArgs(
      id,
      metadata.brokers.find((broker) => broker.id === id)?.address ?? '',
      members.find((broker) => broker.id === id)?.peerAddress ?? '',
      cluster.running,
    );
  return (
    `Warning: ${id} is a cluster member but is not running${errorMessage === undefined ? '' : ` (${errorMessage})`}. Start it with:\n` +
    `    ${programName()} ${args.join(' ')}`
  );
}

/**
 * Returns the `serve` arguments for a cluster member that `up` did not start. The member's data directory is
 * unknown, so the arguments contain a placeholder.
 */
function serveArgs(
  id: string,
  address: string,
  peerAddress: string,
  running: readonly LocalBroker[],
): string[] {
  const peers = running.map((broker) => `${broker.id}=${broker.peerAddress}`).join(',');
  const or = (known: string): string => (known === '' ? 'HOST:PORT' : known);
  const where = ['--listen', or(address), '--peer-listen', or(peerAddress), '--peers', peers];
  return ['serve', '--join', '--id', id, ...where, '--data', 'DATA_DIRECTORY'];
}

/** Returns the `export` line that configures the CLI for TLS, or an empty string if TLS is disabled. */
function certificatesText({ tls }: UpState): string {
  if (tls === undefined) return '';
  const at = (path: string): string => JSON.stringify(resolve(path));
  const names = `BELLWETHER_TLS_CA=${at(tls.ca)} BELLWETHER_TLS_CERT=${at(tls.cert)} BELLWETHER_TLS_KEY=${at(tls.key)}`;
  return `To connect over TLS, set these variables:\n  export ${names}\n`;
}

function nextSteps(
  { cluster: { running }, metadata: { topics } }: UpState,
  named: string | undefined,
): string {
  const address = running[0]?.address ?? '';
  // If the cluster uses the default ports, omit --bootstrap. The default bootstrap list works even if one broker is
  // down.
  const isDefault = running.length === 0 || DEFAULT_BOOTSTRAP.split(',')[0] === address;
  const bootstrap = isDefault ? '' : ` --bootstrap ${address}`;
  if (topics.length === 0)
    return `Try next:\n  ${programName()} topic create orders --partitions 3${bootstrap}`;
  const all = topics.flatMap(({ topic, partitions }) => partitions.map((each) => ({ topic, ...each })));
  const led = all.filter(({ leader }) => leader !== undefined);
  const shown = led.find(({ topic }) => topic === named) ?? led[0];
  if (shown?.leader === undefined) return `Try next:\n  ${programName()} metadata${bootstrap}`;
  const { topic, partition, leader } = shown;
  const pid = running.find(({ id }) => id === leader)?.pid;
  // The last suggested commands run after the user kills the leader, so they must bootstrap from a different
  // broker.
  const left = running.find(({ id }) => id !== leader)?.address ?? address;
  const elsewhere = DEFAULT_BOOTSTRAP.split(',').includes(left) && isDefault ? '' : ` --bootstrap ${left}`;
  return [
    'Try next, in another terminal:',
    `  echo hello | ${programName()} produce ${topic} --partition ${partition}${bootstrap}`,
    `  ${programName()} fetch ${topic} ${partition}${bootstrap}`,
    `  ${programName()} failover ${topic} ${partition} --failed-leader ${leader}${bootstrap}`,
    `  ${programName()} leader ${topic} ${partition}${elsewhere}   # then kill -9 that broker and run this again`,
    ...(pid === undefined ? [] : [`  kill -9 ${String(pid)}   # ${leader}`]),
    `  ${programName()} failovers --details${elsewhere}   # cause and timing of each failover`,
  ].join('\n');
}

/**
 * Returns the message for a broker that exited after startup, including the command that restarts the broker. The
 * message does not say whether a quorum remains, because `up` does not track membership changes or brokers that
 * were started separately.
 */
export function brokerExitText(
  broker: LocalBroker,
  end: BrokerExit,
  running: readonly LocalBroker[],
): string {
  const { id, args } = broker;
  if (exitedAsNonMember(end)) return `${id} was removed from the cluster and has exited.`;
  const rest = running.length === 0 ? 'none' : running.map((each) => each.id).join(', ');
  return (
    `Broker ${id} exited (${end.status}). Local brokers still running: ${rest}.\n` +
    'To start it again, run this in another terminal (Ctrl-C in this terminal will not stop the restarted broker):\n' +
    `  ${programName()} ${args.join(' ')}`
  );
}

/**
 * Returns the error to report when the last local broker exits. Brokers that were started separately may still be
 * running.
 */
export function allBrokersExited(): BellwetherError {
  return new BellwetherError('SHUTTING_DOWN', 'all brokers started by this command have exited');
}
