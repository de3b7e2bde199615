/** Connects the web console to its broker. The console is loaded and created on the first request. */

import { hostname } from 'node:os';
import type { Broker } from '../broker/broker.js';
import type { BrokerConfig } from './broker-config.js';
import { ANONYMOUS, splitAddress } from '../base/config.js';
import type { Console, ConsoleOptions } from '../console/console.js';
import type { HttpCaller, Site } from '../http/http-server.js';
import type { Tls } from '../security/tls.js';
import { identify } from '../service/call/access.js';
import type { Service } from '../service/service.js';
import type { ClientState } from '../service/admission/client-state.js';

/** Timeout for building the cluster map. It is short because the map is built from memory. */
const CLUSTER_MAP_TIMEOUT_MS = 1_000;

export interface ConsoleParts {
  readonly broker: Broker;
  readonly clientState: ClientState;
  readonly service: Service;
  readonly config: Omit<BrokerConfig, 'peers' | 'join'>;
  readonly tls: Tls | undefined;
  readonly onInternalError: (error: unknown) => void;
}

/** Returns the broker's web console, or undefined if the console is disabled. */
export function consoleOf(parts: ConsoleParts): BrokerConsole | undefined {
  return parts.config.console === 'off' ? undefined : new BrokerConsole(parts);
}

export class BrokerConsole implements Site {
  readonly #parts: ConsoleParts;
  #console: Promise<Console> | undefined;

  constructor(parts: ConsoleParts) {
    this.#parts = parts;
  }

  covers(path: string): boolean {
    return path === '/' || path === '/console' || path.startsWith('/console/');
  }

  async reply(...[request]: Parameters<Site['reply']>): ReturnType<Site['reply']> {
    this.#console ??= loadConsole(this.#parts);
    return (await this.#console).reply(request);
  }

  close(): void {
    void this.#console?.then((loaded) => loaded.close());
  }
}

async function loadConsole({
  broker,
  clientState,
  service,
  config,
  tls,
  onInternalError,
}: ConsoleParts): Promise<Console> {
  const [{ Console }, { clientOf }, { Session }, { TIMEOUT_DEFAULT_MS }] = await Promise.all([
    import('../console/console.js'),
    import('../client/connect.js'),
    import('../client/routing/session.js'),
    import('../client/base/call-options.js'),
  ]);
  /**
   * Wraps the broker's TLS configuration with a no-op `close`. The broker still needs the configuration after a
   * console client closes.
   */
  const dialler = tls && { dial: (address: string) => tls.dial(address), close: () => undefined };
  const connect: ConsoleOptions['connect'] = ({ user = ANONYMOUS, token }) =>
    clientOf(
      new Session(peerAddresses(broker), TIMEOUT_DEFAULT_MS, {
        ...{ tls: dialler, token, onBehalfOf: user, smallFetches: true },
        onRetry: () => undefined,
      }),
    );
  return new Console({
    broker: broker.id,
    version: broker.features.version,
    mayManage: config.console === 'manage',
    hosts: hostsOf(config),
    identify: (caller) => visitorOf(broker, clientState, caller),
    metadataBarrier: broker.metadataBarrier,
    map: (caller) => service.clusterMap(caller, {}, { timeoutMs: CLUSTER_MAP_TIMEOUT_MS }),
    clientAddress: (peerAddress) => clientAddressOf(broker, peerAddress),
    connect,
    onInternalError,
  });
}

/**
 * Identifies a web console user and decides whether to allow access. If authorization is enabled, the user needs at
 * least one permission. If authorization is disabled, a TLS listener requires authentication and a plaintext
 * listener allows everyone.
 */
function visitorOf(
  broker: Broker,
  { callers }: ClientState,
  caller: HttpCaller,
): ReturnType<ConsoleOptions['identify']> {
  const { user, hasPermissions } = identify(broker, callers, caller);
  return { user, isAdmitted: hasPermissions ?? (!caller.hasTls || user !== undefined) };
}

/**
 * Returns the inter-broker addresses of all brokers. The local broker comes first because it is always available to
 * its own console.
 */
function peerAddresses({ id, peerAddress, cluster }: Broker): string[] {
  const others = [...cluster.state.brokers.values()].filter((other) => other.id !== id);
  return [peerAddress, ...others.map((other) => other.peerAddress)].filter((address) => address !== '');
}

function clientAddressOf({ cluster }: Broker, peerAddress: string): string {
  const known = [...cluster.state.brokers.values()].find((other) => other.peerAddress === peerAddress);
  return known?.address ?? peerAddress;
}

/**
 * Returns the allowed values of the Host header for the web console. The list contains localhost, this machine's
 * host name, the listener hosts, the advertised hosts and the configured console hosts.
 */
function hostsOf(config: ConsoleParts['config']): ReadonlySet<string> {
  const { httpListen, listen, advertise, outsideAdvertise, consoleHosts = [] } = config;
  const addresses = [httpListen, listen, advertise, outsideAdvertise].filter((each) => each !== undefined);
  const names = addresses.map((address) => splitAddress(address.replace(/\+$/, '')).host);
  return new Set(['localhost', hostname(), ...names, ...consoleHosts].map((name) => name.toLowerCase()));
}
