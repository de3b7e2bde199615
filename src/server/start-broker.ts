/**
 * Assembles a broker from its data directory, journal, listeners and peer transport.
 *
 * Startup has two steps, bind and start. Brokers on ephemeral ports can exchange their addresses between the two
 * steps.
 */

import { Broker } from '../broker/broker.js';
import type { BrokerDependencies, BrokerOptions } from '../broker/base/broker-options.js';
import { systemClock } from '../broker/base/clock.js';
import { brokerFailed, shuttingDown } from '../broker/base/errors.js';
import type { ExternalAddresses } from '../broker/base/peer-port.js';
import { PeerHandler } from '../broker/peer-handler.js';
import { register } from '../broker/registration.js';
import type { BrokerConfig } from './broker-config.js';
import { socketAddress } from '../base/config.js';
import type { BellwetherError } from '../errors/bellwether-error.js';
import { BrokerMetrics } from '../metrics/broker-metrics.js';
import { ConnectionLimit } from '../net/connection-limit.js';
import { descriptorLimit } from '../storage/fs/descriptors.js';
import { PeerService } from '../rpc/peers/peer-service.js';
import { GrpcPeerTransport } from '../rpc/peers/peer-transport.js';
import { isBrokerCertificate } from '../security/identity.js';
import { brokerFiles } from '../security/tls-files.js';
import { Tls } from '../security/tls.js';
import { advertisedListenersOf, withAdvertisedLeader } from '../service/call/advertised-listeners.js';
import { createService, type Service } from '../service/service.js';
import { packageVersion } from '../base/version.js';
import { useNativeCrc32c } from '../wire/native-crc32c.js';
import { consoleOf } from './broker-console.js';
import { compress, Decompressor } from './decompress.js';
import {
  type Closers,
  type HttpListener,
  type KafkaListener,
  type Listener,
  openClientListener,
  openHttpListener,
  openKafkaListener,
  openPeerListener,
  reachable,
  serveClients,
  servePeers,
} from './listeners.js';
import { startMonitoring } from './monitoring.js';
import { OutsideListeners } from './outside-listeners.js';
import { securityWarnings } from './security-warnings.js';
import { openStorage, type Storage, type StorageOptions } from './storage.js';
import { ClientState } from '../service/admission/client-state.js';
import { DRAIN_MS_MAX } from '../broker/leadership/drain.js';
import { MemoryPool } from '../base/memory-pool.js';
import { TaskScheduler } from '../base/task-scheduler.js';

/**
 * Maximum time that a broker in a new cluster waits for the initial feature level before it serves Kafka clients. The
 * wait is limited because another broker may not have started.
 */
const INITIAL_LEVEL_TIMEOUT_MS = 1_000;

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export interface StartOptions extends StorageOptions {
  readonly config: Omit<BrokerConfig, 'peers' | 'join'>;
  readonly log: (level: LogLevel, message: string, facts?: Readonly<Record<string, unknown>>) => void;
  /** Called when the broker stops because of a fatal error. */
  readonly onFatal: (error: BellwetherError) => void;
  /** Whether to build the gRPC reflection services on first use instead of at startup. Defaults to false. */
  readonly defersReflection?: boolean | undefined;
  /** Wraps the service of the gRPC and Kafka client listeners, for fault injection in tests. */
  readonly wrapService?: ((service: Service, broker: Broker) => Service) | undefined;
}

/** A broker that has bound its listeners but has not joined the cluster yet. */
export interface BoundBroker {
  readonly id: string;
  /** Address (HOST:PORT) of the gRPC client listener. */
  readonly address: string;
  /** Address (HOST:PORT) of the inter-broker listener. */
  readonly peerAddress: string;
  /** Address (HOST:PORT) of the Kafka listener, or undefined if it is disabled. */
  readonly kafkaAddress: string | undefined;
  /** Address (HOST:PORT) of the HTTP listener for health probes and metrics, or undefined if it is disabled. */
  readonly httpAddress: string | undefined;
  /** URL of the web console, or undefined if it is disabled. */
  readonly consoleUrl: string | undefined;
  /** Advertised addresses of the external listeners, or undefined if there are none. */
  readonly outside: ExternalAddresses | undefined;
  /**
   * Joins the cluster. `peerAddresses` maps broker IDs to inter-broker addresses. If the map has an entry for this
   * broker, the broker advertises that address to peers instead of its listen address.
   */
  start(peerAddresses: ReadonlyMap<string, string>): RunningBroker;
  /** Reloads the TLS certificates immediately instead of at the next periodic check. */
  reloadCertificates(): Promise<void>;
  close(): Promise<void>;
}

export interface RunningBroker {
  readonly id: string;
  readonly address: string;
  readonly broker: Broker;
  /**
   * Resolves once the broker is registered in the cluster metadata and serving requests. Also resolves if the
   * broker fails during startup.
   */
  readonly ready: Promise<void>;
  /**
   * Transfers the leadership of all Raft groups to other brokers (controlled shutdown), so that stopping this
   * broker does not disrupt clients. The broker keeps serving requests during the transfers. Resolves within 2 s
   * with the number of groups that could not be transferred.
   */
  drain(): Promise<number>;
  /** Cuts and restores this broker's side of the link to a peer, for fault injection in tests. */
  readonly links: { sever(peer: string): void; restore(peer: string): void };
  /** Shuts down gracefully: rejects new requests, ends in-flight requests and flushes all data to disk. */
  close(): Promise<void>;
}

/**
 * Opens the data directory, recovers the journal and binds the listeners. On failure, closes all resources opened
 * so far.
 *
 * @throws BellwetherError DATA_DIRECTORY_UNUSABLE, DATA_DIRECTORY_IN_USE, DATA_DIRECTORY_MISMATCH, STORAGE_CORRUPT,
 * STORAGE_FAILED, ADDRESS_UNAVAILABLE
 */
export async function bindBroker(options: StartOptions): Promise<BoundBroker> {
  const { config, log } = options;
  const closers: Closers = [];
  let tls: Tls | undefined;
  const close = async (): Promise<void> => {
    tls?.close();
    for (const each of closers.splice(0).reverse()) await each();
  };
  useNativeCrc32c();
  try {
    tls = await openTls(options);
    const metrics = new BrokerMetrics();
    const onInternalError = internalErrorLogger(log, metrics);
    const onWarning = (text: string): void => {
      log('warn', text);
    };
    const shared = { memory: new MemoryPool(config.memoryPoolBytes), tasks: new TaskScheduler(systemClock) };
    const decompressor = new Decompressor({ ...shared, onWarning });
    closers.push(() => decompressor.close());
    const connections = new ConnectionLimit(descriptorLimit(), onWarning);
    const listening = { closers, connections, tls, onWarning, onInternalError, ...shared };
    const http =
      config.httpListen === undefined ? undefined : await openHttpListener(config.httpListen, listening);
    const storage = await openStorage(options, closers, metrics, shared.tasks);
    const peers = await openPeerListener(config.peerListen, listening);
    const kafka =
      config.kafkaListen === undefined ? undefined : await openKafkaListener(config.kafkaListen, listening);
    const clients = await openClientListener(config.listen, listening);
    for (const warning of securityWarnings(config, tls)) log('warn', warning);
    const advertised = config.advertise ?? reachable(clients.address);
    if (config.advertise === undefined && advertised !== clients.address) {
      log('info', `advertising ${advertised} to clients; use --advertise to set a different address`);
    }
    const outside = new OutsideListeners();
    const { broker, clientState, start } = assemble(
      options,
      storage,
      {
        peers,
        clients,
        advertised,
        kafka,
        outside,
        http,
        metrics,
        onInternalError,
        tls,
        decompressor,
        ...shared,
      },
      close,
    );
    await outside.open(broker, clientState, config, listening);
    return {
      id: config.id,
      address: clients.address,
      peerAddress: peers.address,
      kafkaAddress: kafka?.address,
      httpAddress: http?.address,
      consoleUrl: config.console === 'off' ? undefined : http && `${http.url}/console/`,
      outside: outside.addresses,
      reloadCertificates: async () => tls?.reload(),
      start,
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** @throws BellwetherError TLS_FILES_UNUSABLE */
export async function openTls({
  config: { tlsDir, allowPlaintext = false },
  log,
}: Pick<StartOptions, 'config' | 'log'>): Promise<Tls | undefined> {
  return tlsDir === undefined ? undefined : Tls.open(brokerFiles(tlsDir), { log, allowPlaintext });
}

function internalErrorLogger(
  log: StartOptions['log'],
  { internalErrors }: BrokerMetrics,
): (error: unknown) => void {
  return (error) => {
    internalErrors.add();
    log('error', 'internal error', { error: error instanceof Error ? error.stack : String(error) });
  };
}

interface BoundListeners {
  readonly peers: Listener;
  readonly clients: Listener;
  /** Address (HOST:PORT) that is advertised to clients. */
  readonly advertised: string;
  readonly kafka: KafkaListener | undefined;
  readonly outside: OutsideListeners;
  readonly tls: Tls | undefined;
  readonly http: HttpListener | undefined;
  readonly metrics: BrokerMetrics;
  readonly memory: MemoryPool;
  readonly tasks: TaskScheduler;
  readonly decompressor: Decompressor;
  readonly onInternalError: (error: unknown) => void;
}

/**
 * Creates the broker and registers its services on the listeners. Call the returned `start` function to start the
 * broker.
 */
function assemble(
  options: StartOptions,
  storage: Storage,
  bound: BoundListeners,
  close: () => Promise<void>,
): Pick<BoundBroker, 'start'> & { readonly broker: Broker; readonly clientState: ClientState } {
  const { config, log, onFatal, wrapService = (service: Service) => service } = options;
  const { peers, clients, outside, tls, onInternalError, advertised: address } = bound;
  const transport = new GrpcPeerTransport({ tls, onWarning: (text) => log('warn', text) });
  // `start` populates this map, because ephemeral ports are known only after binding.
  const peerAddresses = new Map<string, string>();
  // Peers must detect a stopped or failed broker even if its process keeps running.
  const disconnectPeers = (): void => {
    transport.close();
    peerService.close();
  };
  const broker = new Broker(brokerOptions(config, storage, bound, peerAddresses), {
    clock: systemClock,
    journal: storage.journal,
    freeBytes: storage.freeBytes,
    recovered: storage.recovered,
    raiseFormat: (level) => storage.data.raiseFormat(level),
    transport,
    ...sharedDependencies(bound),
    log: (message, facts, level = 'debug') => log(level, message, facts),
    onServing: (serving) => {
      health.setServing(serving);
      outside.setServing(serving);
    },
    onFatal: (error) => {
      closeStreams(broker, clientState, brokerFailed(config.id, error), 'fail');
      disconnectPeers();
      onFatal(error);
    },
  });
  const clientState = new ClientState(broker);
  const events = new PeerHandler(broker);
  const peerService = new PeerService({
    events,
    onInternalError,
    onPeerContact: (peer) => transport.reconnectNow(peer),
    hosts: () => hostsOf(peerAddresses, broker),
  });
  serveBrokers(bound, broker, clientState, peerService, peerAddresses);
  const service = wrapService(createService(broker, clientState), broker);
  const health = serveClients(clients.server, service, { onInternalError }, options.defersReflection);
  clients.server.onClose(() => {
    health.close();
    closeStreams(broker, clientState, shuttingDown(config.id), 'stop');
  });
  peers.server.onClose(() => {
    broker.stop();
    disconnectPeers();
  });
  const start: BoundBroker['start'] = (addressBook) => {
    for (const [peer, peerAt] of addressBook) peerAddresses.set(peer, peerAt);
    broker.start();
    transport.start(events, peerService);
    broker.peers.start();
    const parts = { ...bound, broker, clientState };
    const console = consoleOf({ ...parts, service, config });
    peers.server.onClose(startMonitoring({ ...parts, transport, journal: storage.journal, console }));
    const ready = joinCluster(broker, service, bound);
    const drain = async (): Promise<number> => (await broker.drain.run(DRAIN_MS_MAX)).length;
    return { id: config.id, address, broker, ready, drain, links: transport, close };
  };
  return { broker, clientState, start };
}

/**
 * Sets up the inter-broker listener. The listener serves Raft requests and requests forwarded on behalf of web
 * console users.
 */
function serveBrokers(
  { peers, onInternalError }: BoundListeners,
  broker: Broker,
  clientState: ClientState,
  peerService: PeerService,
  peerAddresses: ReadonlyMap<string, string>,
): void {
  servePeers(peers, peerService, createService(broker, clientState, 'peers'), {
    onInternalError,
    mapError: (error) => withAdvertisedLeader(advertisedListenersOf(broker, 'peers'), error),
    isBroker: (certificate) =>
      isBrokerCertificate(certificate, broker.cluster.state.brokers.keys(), hostsOf(peerAddresses, broker)),
  });
}

/**
 * Registers the broker in the cluster metadata and then starts serving Kafka clients. Returns early if the broker
 * fails.
 */
async function joinCluster(
  broker: Broker,
  service: Service,
  { kafka, outside }: BoundListeners,
): Promise<void> {
  const isRegistered = await register(broker);
  broker.readiness.update();
  if (!isRegistered) return;
  if (broker.features.isInitialUpgradePending)
    await broker.metadataBarrier.wait('feature_level', INITIAL_LEVEL_TIMEOUT_MS);
  await broker.disk.space.firstCheck;
  if (!broker.isServing) return;
  kafka?.server.serve(service);
  outside.serveKafka();
}

/** Returns the hosts of all known brokers, from the configured peer addresses and from the cluster metadata. */
function hostsOf(peerAddresses: ReadonlyMap<string, string>, { cluster }: Broker): ReadonlySet<string> {
  const registered = [...cluster.state.brokers.values()].map(({ peerAddress }) => peerAddress);
  const known = [...peerAddresses.values(), ...registered].filter((at) => at !== '');
  return new Set(known.map((at) => socketAddress(at).host));
}

function sharedDependencies({
  metrics,
  memory,
  tasks,
  decompressor: { decompress },
}: BoundListeners): Pick<BrokerDependencies, 'metrics' | 'memory' | 'tasks' | 'decompress' | 'compress'> {
  return { metrics, memory, tasks, decompress, compress };
}

function brokerOptions(
  config: StartOptions['config'],
  { data }: Storage,
  { peers, kafka, outside, tls, advertised }: BoundListeners,
  peerAddresses: ReadonlyMap<string, string>,
): BrokerOptions {
  return {
    id: config.id,
    bootstrap: data.bootstrapVoters,
    incarnation: data.incarnation,
    address: advertised,
    kafkaAddress: config.kafkaAdvertise ?? (kafka && reachable(kafka.address)),
    get outside() {
      return outside.addresses;
    },
    defaultPartitions: config.defaultPartitions,
    autoCreateTopics: config.autoCreateTopics,
    minReplicationFactor: config.minReplicationFactor,
    peerAddress: reachable(peers.address),
    peerAddresses,
    rack: config.rack,
    admins: config.admins,
    leaderBalance: config.leaderBalance,
    retentionCheckMs: config.retentionCheckMs,
    consumerSessionTimeoutMs: config.consumerSessionTimeoutMs,
    diskReserveBytes: config.diskReserveBytes,
    failureTimeouts: config.failureTimeouts,
    catchUpBytesPerSecond: config.catchUpBytesPerSecond,
    featureLevel: config.featureLevel,
    featureLevelDelayMs: config.featureLevelDelayMs,
    version: packageVersion(),
    warnings: () => securityWarnings(config, tls),
    certificateExpiryMs: () => tls?.validUntilMs,
  };
}

/**
 * Closes all client streams. With 'fail', streams close immediately. With 'stop', streams first respond to the
 * requests already accepted.
 */
function closeStreams(
  broker: Broker,
  { streams }: ClientState,
  error: BellwetherError,
  how: 'stop' | 'fail',
): void {
  broker.leadership.watches.end(error);
  streams[how](error);
}
