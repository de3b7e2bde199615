/** Defines the default broker addresses. Parses and validates values from flags and environment variables. */

/**
 * Defaults for the local cluster: ports, broker count and data directory. Used by `bellwether up` and `npm start`.
 */
export const LOCAL_CLUSTER = {
  host: '127.0.0.1',
  clientPort: 7001,
  peerPort: 7101,
  kafkaPort: 9092,
  httpPort: 9701,
  brokers: 3,
  data: '.bellwether',
} as const;

/**
 * Default bootstrap list, as comma-separated HOST:PORT addresses. It includes every local broker, so that clients
 * can connect while a broker is down.
 */
export const DEFAULT_BOOTSTRAP = Array.from(
  { length: LOCAL_CLUSTER.brokers },
  (_, i) => `${LOCAL_CLUSTER.host}:${String(LOCAL_CLUSTER.clientPort + i)}`,
).join(',');
export const DEFAULT_CLUSTER_NAME = 'bellwether';

const PORT_MAX = 65_535;

const BROKER_NAME = /^[A-Za-z0-9._-]{1,64}$/;
/** User name of unauthenticated clients. This user has only explicitly granted permissions. */
export const ANONYMOUS = 'anonymous';
const HOST_NAME = /^[A-Za-z0-9._-]{1,253}$/;
const USER_NAME = /^[A-Za-z0-9._@-]{1,64}$/;

/**
 * Returns the bootstrap addresses from the flag, BELLWETHER_BOOTSTRAP or the local cluster defaults, in that order
 * of precedence.
 */
export function bootstrapBrokers(
  flag: string | undefined,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): string[] {
  const list = flag ?? environment['BELLWETHER_BOOTSTRAP'] ?? DEFAULT_BOOTSTRAP;
  return list.split(',').map((part) => part.trim());
}

const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const;
type LogLevel = (typeof LOG_LEVELS)[number];

/** Returns the minimum level to log to stderr, from BELLWETHER_LOG. Defaults to "info". */
export function logLevel(environment: Readonly<Record<string, string | undefined>> = process.env): LogLevel {
  const level = environment['BELLWETHER_LOG'];
  return LOG_LEVELS.find((known) => known === level) ?? 'info';
}

/** Validates a HOST:PORT address. Returns an error message, or undefined if the address is valid. */
export function addressProblem(value: string): string | undefined {
  const at = value.lastIndexOf(':');
  const host = value.slice(0, Math.max(0, at));
  if (!/^([^\s:/[\]]+|\[[0-9a-fA-F:.]+\])$/.test(host)) return `"${value}" is not a valid HOST:PORT address`;
  const port = value.slice(at + 1);
  const number = Number(port);
  if (!/^\d{1,5}$/.test(port) || number > PORT_MAX) {
    return `"${value}" must have a port from 0 to ${String(PORT_MAX)}`;
  }
  return undefined;
}

/** Returns whether the host of a HOST:PORT address is a loopback host. */
export function isLoopback(address: string): boolean {
  return /^(localhost|127(\.\d{1,3}){3}|\[::1\])$/.test(splitAddress(address).host);
}

/** Returns whether `value` is a valid broker ID. */
export function isBrokerName(value: string): boolean {
  return BROKER_NAME.test(value);
}

/** Returns whether `value` is a valid host name. */
export function isHostName(value: string): boolean {
  return HOST_NAME.test(value);
}

/** Returns whether `value` is a valid user name. */
export function isUserName(value: string): boolean {
  return USER_NAME.test(value);
}

/** Splits a validated HOST:PORT address into host and port. */
export function splitAddress(value: string): { readonly host: string; readonly port: number } {
  const at = value.lastIndexOf(':');
  return { host: value.slice(0, at), port: Number(value.slice(at + 1)) };
}

/** Converts HOST:PORT to node:net options, removing the brackets from an IPv6 host. */
export function socketAddress(address: string): { readonly host: string; readonly port: number } {
  const { host, port } = splitAddress(address);
  return { host: host.replace(/^\[|\]$/g, ''), port };
}
