/** Starts, monitors and stops the broker processes of a local cluster. */

import type { ChildProcess } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { logLevel } from '../../base/config.js';
import { brokerCertificateDirectory } from '../../security/certificate-directory.js';
import type { BrokerExit } from './broker-exit.js';
import { spawnBroker, stopBroker } from './broker-process.js';

/**
 * Log patterns that identify a broker's startup state: listening, waiting to be added to the cluster, or serving.
 */
const LISTENING = '"msg":"listening"';
const KAFKA_ADDRESS = /"kafka":"([^"]+)"/;
const HTTP_ADDRESS = /"http":"([^"]+)"/;
const CONSOLE_URL = /"consoleUrl":"([^"]+)"/;
const WAITING = '"msg":"waiting to be added to the cluster"';
const SERVING = '"msg":"serving"';
/** Prefix of the error message that a broker prints before it exits. */
const FAILED = 'bellwether: ';

export interface LocalClusterOptions {
  /** Number of initial brokers, which are named n1, n2, ... */
  readonly brokerCount: number;
  /**
   * Numbers of the brokers that were added after the cluster was bootstrapped, such as 4 for n4. Includes only
   * brokers that have a data directory under `data`.
   */
  readonly addedBrokers: readonly number[];
  readonly host: string;
  /** Client port of the first broker. For each listener type, the brokers use consecutive ports. */
  readonly clientPort: number;
  readonly peerPort: number;
  /** Kafka port of the first broker. If a broker's Kafka port is in use, the broker selects the next free port. */
  readonly kafkaPort: number;
  /** HTTP port of the first broker, for health probes, metrics and the web console. */
  readonly httpPort: number;
  /** Parent directory of the brokers' data directories. */
  readonly data: string;
  /** Certificate directory in the layout that `bellwether certs` creates. Undefined disables TLS. */
  readonly certs: string | undefined;
  /** Additional `serve` arguments for every broker. */
  readonly serveArgs: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Called for each line that a broker writes to stderr. */
  readonly onLine: (broker: string, line: string) => void;
  /** Called when a broker exits and `stop` was not called. The broker has already been removed from `running`. */
  readonly onExit: (broker: LocalBroker, end: BrokerExit) => void;
}

export interface LocalBroker {
  readonly id: string;
  /** Address of the client listener, as HOST:PORT. */
  readonly address: string;
  /** Address of the inter-broker listener, as HOST:PORT. */
  readonly peerAddress: string;
  /** Arguments to `bellwether` that start this broker. */
  readonly args: readonly string[];
  readonly pid: number | undefined;
  /** Whether the broker was added after the cluster was bootstrapped. */
  readonly isAdded: boolean;
}

export interface LocalCluster {
  /** All brokers that were started, including those that have exited. */
  readonly brokers: readonly LocalBroker[];
  /** Brokers whose processes are still running. */
  readonly running: readonly LocalBroker[];
  /** IDs of the running brokers that are waiting to be added to the cluster. */
  readonly waiting: ReadonlySet<string>;
  /** Kafka listener addresses (HOST:PORT) by broker ID, parsed from the brokers' logs. */
  readonly kafkaAddresses: ReadonlyMap<string, string>;
  /** HTTP listener addresses (HOST:PORT) by broker ID. */
  readonly httpAddresses: ReadonlyMap<string, string>;
  /** Web console URLs by broker ID. */
  readonly consoleUrls: ReadonlyMap<string, string>;
  /** Resolves when every broker is listening or has exited. */
  readonly listening: Promise<void>;
  /** Stops all brokers. Kills any broker that does not exit within the grace period. */
  stop(): Promise<void>;
}

/**
 * Finds the added brokers that have an initialized data directory in `data`, and returns their numbers. Checks the
 * numbers from `brokerCount + 1` to `max`.
 */
export async function findAddedBrokers(data: string, brokerCount: number, max: number): Promise<number[]> {
  const found = await Promise.all(
    (await namesIn(data)).map(async (name) => {
      const number = Number(/^n([1-9]\d{0,3})$/.exec(name)?.[1] ?? 0);
      if (number <= brokerCount || number > max) return [];
      return (await namesIn(join(data, name))).includes('broker.json') ? [number] : [];
    }),
  );
  return found.flat().sort((a, b) => a - b);
}

/** Returns the IDs of all local brokers: the initial brokers first, then the added brokers. */
export function localNames(brokerCount: number, addedBrokers: readonly number[]): string[] {
  return [...Array.from({ length: brokerCount }, (_, i) => i + 1), ...addedBrokers].map(
    (number) => `n${number}`,
  );
}

/**
 * Lists a directory. Returns an empty list if the directory is unreadable, because the broker reports that error at
 * startup.
 */
function namesIn(directory: string): Promise<string[]> {
  return readdir(directory).catch(() => []);
}

export function startLocalCluster(options: LocalClusterOptions): LocalCluster {
  const first = Array.from({ length: options.brokerCount }, (_, i) => i + 1);
  const peers = first.map((number) => `n${number}=${peerAddressOf(options, number)}`).join(',');
  const children = new Map<string, ChildProcess>();
  const ended = new Set<string>();
  const waiting = new Set<string>();
  const kafkaAddresses = new Map<string, string>();
  const httpAddresses = new Map<string, string>();
  const consoleUrls = new Map<string, string>();
  let stopping = false;
  const notListening = new Set(localNames(options.brokerCount, options.addedBrokers));
  let allListen: () => void = () => undefined;
  const listening = new Promise<void>((resolve) => {
    allListen = resolve;
  });
  const markStarted = (id: string): void => {
    if (notListening.delete(id) && notListening.size === 0) allListen();
  };
  const start = (number: number, isAdded: boolean): LocalBroker => {
    const planned = plan(options, number, isAdded ? [peers, '--join'] : [peers]);
    const { id, args } = planned;
    let errorMessage: string | undefined;
    const env = { ...options.env, BELLWETHER_LOG: brokerLogLevel(options.env) };
    const child = spawnBroker(args, env, (line) => {
      if (line.includes(LISTENING)) {
        const kafka = KAFKA_ADDRESS.exec(line)?.[1];
        const http = HTTP_ADDRESS.exec(line)?.[1];
        if (kafka !== undefined) kafkaAddresses.set(id, kafka);
        if (http !== undefined) httpAddresses.set(id, http);
        const consoleUrl = CONSOLE_URL.exec(line)?.[1];
        if (consoleUrl !== undefined) consoleUrls.set(id, consoleUrl);
        markStarted(id);
      }
      if (line.includes(WAITING)) waiting.add(id);
      if (line.includes(SERVING)) waiting.delete(id);
      if (line.startsWith(FAILED)) errorMessage = line.slice(FAILED.length);
      options.onLine(id, line);
    });
    children.set(id, child);
    const broker = { ...planned, pid: child.pid, isAdded };
    // Listen for "close" instead of "exit". "close" fires after stderr is fully read, so the broker's last error
    // message is available.
    child.once('close', (code, signal) => {
      ended.add(id);
      waiting.delete(id);
      if (!stopping) options.onExit(broker, { status: signal ?? `exit code ${String(code)}`, errorMessage });
      markStarted(id);
    });
    return broker;
  };
  const brokers = [
    ...first.map((number) => start(number, false)),
    ...options.addedBrokers.map((number) => start(number, true)),
  ];
  return {
    brokers,
    get running() {
      return brokers.filter(({ id }) => !ended.has(id));
    },
    waiting,
    kafkaAddresses,
    httpAddresses,
    consoleUrls,
    listening,
    async stop() {
      stopping = true;
      await Promise.all([...children.values()].map(stopBroker));
    },
  };
}

function peerAddressOf({ host, peerPort }: LocalClusterOptions, number: number): string {
  return `${host}:${peerPort + number - 1}`;
}

function plan(
  options: LocalClusterOptions,
  number: number,
  peers: readonly string[],
): Pick<LocalBroker, 'id' | 'address' | 'peerAddress' | 'args'> {
  const id = `n${number}`;
  const address = `${options.host}:${options.clientPort + number - 1}`;
  const peerAddress = peerAddressOf(options, number);
  const args = ['serve', '--id', id, '--listen', address, '--peer-listen', peerAddress];
  args.push('--kafka-listen', `${options.host}:${options.kafkaPort + number - 1}+`);
  args.push('--http-listen', `${options.host}:${options.httpPort + number - 1}+`);
  args.push('--peers', ...peers, '--data', join(options.data, id), ...options.serveArgs);
  if (options.certs !== undefined) args.push('--tls-dir', brokerCertificateDirectory(options.certs, id));
  return { id, address, peerAddress, args };
}

/**
 * Returns the brokers' log level. Messages at level "info" must stay enabled, because `up` waits for the
 * "listening" log line.
 */
function brokerLogLevel(env: LocalClusterOptions['env']): string {
  return logLevel(env) === 'debug' ? 'debug' : 'info';
}
