/** Where brokers are and what they are called, by default, by flag, or by the environment. */

/** Where `bellwether up` and `npm start` listen and keep their data. */
export const LOCAL_CLUSTER = {
  host: '127.0.0.1',
  clientPort: 7001,
  peerPort: 7101,
  kafkaPort: 9092,
  httpPort: 9701,
  brokers: 3,
  data: '.bellwether',
} as const;

/** Every broker of that cluster: whichever is gone, the others answer. HOST:PORT, separated by commas. */
export const DEFAULT_BOOTSTRAP = Array.from(
  { length: LOCAL_CLUSTER.brokers },
  (_, i) => `${LOCAL_CLUSTER.host}:${String(LOCAL_CLUSTER.clientPort + i)}`,
).join(',');
export const DEFAULT_CLUSTER_NAME = 'bellwether';

const PORT_MAX = 65_535;

const BROKER_NAME = /^[A-Za-z0-9._-]{1,64}$/;
/** The user who shows neither a token nor a certificate. Without rights until somebody grants it some. */
export const ANONYMOUS = 'anonymous';
const HOST_NAME = /^[A-Za-z0-9._-]{1,253}$/;
const USER_NAME = /^[A-Za-z0-9._@-]{1,64}$/;

/** Brokers to ask first: the flag, else BELLWETHER_BOOTSTRAP, else the local cluster. */
export function bootstrapBrokers(
  flag: string | undefined,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): string[] {
  const list = flag ?? environment['BELLWETHER_BOOTSTRAP'] ?? DEFAULT_BOOTSTRAP;
  return list.split(',').map((part) => part.trim());
}

const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const;
type LogLevel = (typeof LOG_LEVELS)[number];

/** Least level that is logged on stderr: BELLWETHER_LOG, else "info". */
export function logLevel(environment: Readonly<Record<string, string | undefined>> = process.env): LogLevel {
  const level = environment['BELLWETHER_LOG'];
  return LOG_LEVELS.find((known) => known === level) ?? 'info';
}

/** Says what is wrong with a HOST:PORT; undefined when nothing is. */
export function addressProblem(value: string): string | undefined {
  const at = value.lastIndexOf(':');
  const host = value.slice(0, Math.max(0, at));
  if (!/^([^\s:/[\]]+|\[[0-9a-fA-F:.]+\])$/.test(host)) return `"${value}" is not of the form HOST:PORT`;
  const port = value.slice(at + 1);
  const number = Number(port);
  if (!/^\d{1,5}$/.test(port) || number > PORT_MAX) {
    return `"${value}" has no port from 0 to ${String(PORT_MAX)}`;
  }
  return undefined;
}

/** True for a HOST:PORT that only this machine reaches. */
export function isLoopback(address: string): boolean {
  return /^(localhost|127(\.\d{1,3}){3}|\[::1\])$/.test(splitAddress(address).host);
}

/** True for a text that may name a broker. */
export function isBrokerName(value: string): boolean {
  return BROKER_NAME.test(value);
}

/** True for a text that may name a host. */
export function isHostName(value: string): boolean {
  return HOST_NAME.test(value);
}

/** True for a text that may name a user. */
export function isUserName(value: string): boolean {
  return USER_NAME.test(value);
}

/** The two halves of a HOST:PORT that was checked. */
export function splitAddress(value: string): { readonly host: string; readonly port: number } {
  const at = value.lastIndexOf(':');
  return { host: value.slice(0, at), port: Number(value.slice(at + 1)) };
}

/** HOST:PORT as node:net takes it: an IPv6 host without its brackets. */
export function socketAddress(address: string): { readonly host: string; readonly port: number } {
  const { host, port } = splitAddress(address);
  return { host: host.replace(/^\[|\]$/g, ''), port };
}
