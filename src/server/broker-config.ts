/** Defines and validates the broker's startup configuration. */

import { z } from 'zod';
import {
  addressProblem,
  ANONYMOUS,
  DEFAULT_CLUSTER_NAME,
  isBrokerName,
  isHostName,
  isUserName,
  LOCAL_CLUSTER,
  splitAddress,
} from '../base/config.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { FEATURE_LEVEL, FEATURE_LEVEL_FIRST } from '../base/feature-level.js';
import { BROKERS_MAX, COOL_DOWN_MS_MAX, PARTITIONS_MAX } from '../base/limits.js';
import { FAILURE_TIMEOUTS_DEFAULT, type FailureTimeouts } from '../broker/base/broker-options.js';
import { MEMORY_POOL_BYTES_DEFAULT, MEMORY_POOL_BYTES_MIN } from '../base/memory-pool.js';
import { exposedListeners, LISTENER_SETTINGS, type ListenerSetting } from './listener-settings.js';

/** The startup configuration of one broker. */
export interface BrokerConfig {
  /** Broker ID, unique in the cluster. */
  readonly id: string;
  /**
   * Cluster name. The name is stored in the data directory. The broker rejects a data directory that has a
   * different cluster name.
   */
  readonly cluster: string;
  /** HOST:PORT of the gRPC client listener. Port 0 selects a free port. */
  readonly listen: string;
  /** HOST:PORT of the inter-broker listener. */
  readonly peerListen: string;
  /** HOST:PORT advertised to gRPC clients. Defaults to `listen`. */
  readonly advertise: string | undefined;
  /**
   * HOST:PORT of the Kafka listener. If unset, the Kafka listener is disabled. With a "+" suffix, the broker uses
   * the next free port if the configured port is in use.
   */
  readonly kafkaListen?: string | undefined;
  /** HOST:PORT advertised to Kafka clients. Defaults to `kafkaListen`. */
  readonly kafkaAdvertise?: string | undefined;
  /**
   * HOST:PORT of the external gRPC listener. This listener serves clients outside the brokers' network, for example
   * outside a container network.
   */
  readonly outsideListen?: string | undefined;
  /** HOST:PORT advertised to external gRPC clients. Defaults to `outsideListen`. */
  readonly outsideAdvertise?: string | undefined;
  /** HOST:PORT of the listener for Kafka clients outside the brokers' network. */
  readonly kafkaOutsideListen?: string | undefined;
  readonly kafkaOutsideAdvertise?: string | undefined;
  /**
   * HOST:PORT of the HTTP listener for health probes, metrics and the web console. If unset, the HTTP listener is
   * disabled. With a "+" suffix, the broker uses the next free port if the configured port is in use.
   */
  readonly httpListen?: string | undefined;
  /** Access level of the web console. Defaults to `read`. */
  readonly console?: 'off' | 'read' | 'manage' | undefined;
  /** Additional host names that the console accepts in the Host header. */
  readonly consoleHosts?: readonly string[] | undefined;
  /** Default number of partitions for new topics. Defaults to 1. */
  readonly defaultPartitions?: number | undefined;
  /** Whether a Kafka Metadata request can create a missing topic. Defaults to true. */
  readonly autoCreateTopics?: boolean | undefined;
  /** Minimum replication factor of new topics. Lower requests are rounded up. Defaults to 1. */
  readonly minReplicationFactor?: number | undefined;
  /**
   * Inter-broker addresses by broker ID. To bootstrap a cluster, list all brokers, including this broker, with the
   * preferred controller first and the rest in preference order. To join a cluster, list the seed brokers to
   * contact.
   */
  readonly peers: ReadonlyMap<string, string>;
  /**
   * Whether a broker with an empty data directory joins an existing cluster instead of bootstrapping a new cluster.
   */
  readonly join: boolean;
  /** Path of the data directory. */
  readonly data: string;
  /** Directory that contains the broker's TLS certificates and key. TLS is disabled if this is not set. */
  readonly tlsDir?: string | undefined;
  /**
   * Whether to accept plaintext connections even when `tlsDir` is set. Use this setting while migrating a cluster
   * to TLS.
   */
  readonly allowPlaintext?: boolean | undefined;
  /** Rack or zone of the broker, or an empty string for none. */
  readonly rack: string;
  /** Super users, who have all permissions. Authorization is disabled if this is not set. */
  readonly admins?: readonly string[] | undefined;
  /** Settings for transferring leadership back to preferred leaders. Leader balancing is enabled by default. */
  readonly leaderBalance?: LeaderBalanceConfig | undefined;
  /** Interval between retention checks. Defaults to 60 s. */
  readonly retentionCheckMs?: number | undefined;
  /** Session timeout of members that use Kafka's consumer group protocol (KIP-848). Defaults to 45 s. */
  readonly consumerSessionTimeoutMs?: number | undefined;
  /**
   * Minimum free disk space. The broker rejects produce requests while free space is below this limit. Defaults to
   * 256 MiB.
   */
  readonly diskReserveBytes?: number | undefined;
  /** Bounds of the adaptive failure detection timeouts. */
  readonly failureTimeouts?: FailureTimeouts | undefined;
  /** Maximum rate at which the broker sends data to out-of-sync followers. Zero means unlimited. */
  readonly catchUpBytesPerSecond?: number | undefined;
  /** Size of the memory pool for data in flight. */
  readonly memoryPoolBytes?: number | undefined;
  /** Highest feature level that this broker reports as supported. Defaults to the highest level of this release. */
  readonly featureLevel?: number | undefined;
  /**
   * Delay before a new feature level is activated. All brokers must support the level throughout this delay.
   * Defaults to 10 minutes.
   */
  readonly featureLevelDelayMs?: number | undefined;
}

/** Pairs each advertised address setting with its required listener setting. */
const ADVERTISED = [
  ['kafkaAdvertise', 'kafkaListen'],
  ['outsideAdvertise', 'outsideListen'],
  ['kafkaOutsideAdvertise', 'kafkaOutsideListen'],
] as const;

export interface LeaderBalanceConfig {
  readonly on: boolean;
  /** Delay before leadership moves back to a restarted broker. */
  readonly coolDownMs: number;
}

const COOL_DOWN_MS_DEFAULT = 60_000;

/** Maximum number of ports to try for a listener address with a "+" suffix. */
const NEAR_PORTS = 100;

/** Minimum and maximum interval between retention checks. */
const RETENTION_CHECK_MS_MIN = 100;
const RETENTION_CHECK_MS_MAX = 86_400_000;

/** Maximum feature level delay: four weeks. Use `--feature-level` to keep an upgrade reversible for longer. */
const FEATURE_LEVEL_DELAY_MS_MAX = 2_419_200_000;

const text = z.string({
  error: ({ input }) => (input === undefined ? 'is required' : 'must be a string'),
});

/**
 * Schema for a boolean setting. Accepts a flag without a value, or "true" or "false" from an environment variable.
 */
const toggle = z
  .union(
    [z.boolean(), z.enum(['true', 'false']).transform((value) => value === 'true')],
    'must be true or false',
  )
  .default(false);

const name = text.refine(isBrokerName, 'must be 1 to 64 characters from a-z, A-Z, 0-9, ".", "_" and "-"');

/**
 * Returns a string schema with a custom validator. `problemOf` returns an error message, or undefined if the value
 * is valid.
 */
function checkedText(problemOf: (value: string) => string | undefined) {
  return text.superRefine((value, context) => {
    const message = problemOf(value);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  });
}

const movableProblem = (value: string): string | undefined => addressProblem(value.replace(/\+$/, ''));

const address = checkedText(addressProblem);
const movableAddress = checkedText(movableProblem);
const addressOrOff = checkedText((value) => (value === 'off' ? undefined : movableProblem(value)));

const peers = text.transform((value, context) => {
  const entries = value.split(',').map((part) => part.trim().split('='));
  const map = new Map<string, string>();
  for (const [id, at, ...rest] of entries) {
    const ok = rest.length === 0 && name.safeParse(id).success && addressProblem(at ?? '') === undefined;
    if (!ok || id === undefined || at === undefined) {
      context.addIssue({
        code: 'custom',
        message: `"${[id, at].join('=')}" is not of the form NAME=HOST:PORT`,
      });
      return z.NEVER;
    }
    if (map.has(id)) context.addIssue({ code: 'custom', message: `lists broker ${id} more than once` });
    map.set(id, at);
  }
  if (map.size > BROKERS_MAX) {
    context.addIssue({ code: 'custom', message: `lists more than ${String(BROKERS_MAX)} brokers` });
  }
  return map;
});

const admins = text
  .transform((value) => value.split(',').map((user) => user.trim()))
  .refine((users) => users.every(isUserName), 'must be a comma-separated list of user names')
  .refine(
    (users) => !users.includes(ANONYMOUS),
    `must not include ${ANONYMOUS}, which represents all unauthenticated clients`,
  );

const consoleHosts = text
  .transform((value) => value.split(',').map((host) => host.trim()))
  .refine((hosts) => hosts.every(isHostName), 'must be a comma-separated list of host names without ports');

const coolDown = text
  .regex(/^\d{1,7}$/, 'must be a non-negative integer')
  .transform(Number)
  .refine((ms) => ms <= COOL_DOWN_MS_MAX, `must be at most ${String(COOL_DOWN_MS_MAX)}`);

const retentionCheck = text
  .regex(/^\d{1,8}$/, 'must be a positive integer')
  .transform(Number)
  .refine(
    (ms) => ms >= RETENTION_CHECK_MS_MIN && ms <= RETENTION_CHECK_MS_MAX,
    `must be from ${String(RETENTION_CHECK_MS_MIN)} to ${String(RETENTION_CHECK_MS_MAX)}`,
  );

const diskReserve = text.regex(/^\d{1,15}$/, 'must be a non-negative integer').transform(Number);

const integer = (min: number, max: number) =>
  text
    .regex(/^\d{1,15}$/, 'must be a non-negative integer')
    .transform(Number)
    .refine((value) => value >= min && value <= max, `must be from ${String(min)} to ${String(max)}`);

/** The lower limit allows for one missed heartbeat. */
const failureTimeout = integer(100, 600_000);

const partitions = text
  .regex(/^\d{1,5}$/, 'must be a positive integer')
  .transform(Number)
  .refine((count) => count >= 1 && count <= PARTITIONS_MAX, `must be from 1 to ${String(PARTITIONS_MAX)}`);

const featureLevel = text
  .regex(/^\d{1,3}$/, 'must be a positive integer')
  .transform(Number)
  .refine(
    (level) => level >= FEATURE_LEVEL_FIRST && level <= FEATURE_LEVEL,
    `must be from ${String(FEATURE_LEVEL_FIRST)} to ${String(FEATURE_LEVEL)}, the highest level that this release supports`,
  );

const featureLevelDelay = text
  .regex(/^\d{1,10}$/, 'must be a non-negative integer')
  .transform(Number)
  .refine(
    (ms) => ms <= FEATURE_LEVEL_DELAY_MS_MAX,
    `must be at most ${String(FEATURE_LEVEL_DELAY_MS_MAX)} (four weeks)`,
  );

const TIMEOUT_BOUNDS = [
  ['heartbeatTimeoutMinMs', 'heartbeatTimeoutMaxMs'],
  ['diskTimeoutMinMs', 'diskTimeoutMaxMs'],
] as const;

const brokerSchema = z
  .object({
    id: name,
    cluster: name.default(DEFAULT_CLUSTER_NAME),
    listen: address,
    peerListen: address,
    advertise: address.optional(),
    kafkaListen: movableAddress.optional(),
    kafkaAdvertise: address.optional(),
    outsideListen: address.optional(),
    outsideAdvertise: address.optional(),
    kafkaOutsideListen: address.optional(),
    kafkaOutsideAdvertise: address.optional(),
    httpListen: addressOrOff.optional(),
    console: z.enum(['off', 'read', 'manage'], 'must be "off", "read" or "manage"').default('read'),
    consoleHosts: consoleHosts.optional(),
    defaultPartitions: partitions.default(1),
    autoCreateTopics: toggle.unwrap().default(true),
    minReplicationFactor: integer(1, BROKERS_MAX).default(1),
    peers,
    join: toggle,
    data: text.min(1, 'must not be empty'),
    tlsDir: text.min(1, 'must not be empty').optional(),
    allowPlaintext: toggle,
    requireTls: toggle,
    rack: text.max(64, 'must have at most 64 characters').default(''),
    admins: admins.optional(),
    leaderBalance: z.enum(['on', 'off'], 'must be "on" or "off"').default('on'),
    leaderBalanceCoolDownMs: coolDown.default(COOL_DOWN_MS_DEFAULT),
    retentionCheckMs: retentionCheck.optional(),
    consumerSessionTimeoutMs: integer(1_000, 3_600_000).optional(),
    diskReserveBytes: diskReserve.optional(),
    heartbeatTimeoutMinMs: failureTimeout.default(FAILURE_TIMEOUTS_DEFAULT.heartbeatMsMin),
    heartbeatTimeoutMaxMs: failureTimeout.default(FAILURE_TIMEOUTS_DEFAULT.heartbeatMsMax),
    diskTimeoutMinMs: failureTimeout.default(FAILURE_TIMEOUTS_DEFAULT.diskMsMin),
    diskTimeoutMaxMs: failureTimeout.default(FAILURE_TIMEOUTS_DEFAULT.diskMsMax),
    catchUpBytesPerSecond: integer(0, 2 ** 40).default(0),
    memoryPoolBytes: integer(MEMORY_POOL_BYTES_MIN, 2 ** 40).default(MEMORY_POOL_BYTES_DEFAULT),
    featureLevel: featureLevel.optional(),
    featureLevelDelayMs: featureLevelDelay.optional(),
  })
  .superRefine((config, context) => {
    const problem = peersProblem(config);
    if (problem !== undefined) context.addIssue({ code: 'custom', path: ['peers'], message: problem });
    for (const [advertise, listen] of ADVERTISED) {
      if (config[advertise] === undefined || config[listen] !== undefined) continue;
      context.addIssue({ code: 'custom', path: [advertise], message: `requires ${flagOf(listen)}` });
    }
    for (const [min, max] of TIMEOUT_BOUNDS) {
      // An invalid value is still a string here, and has already been reported.
      if (![min, max].every((name) => Number.isInteger(config[name])) || config[min] <= config[max]) continue;
      const message = `must not exceed ${flagOf(max)}, which is ${String(config[max])}`;
      context.addIssue({ code: 'custom', path: [min], message });
    }
    if (config.allowPlaintext && config.tlsDir === undefined) {
      context.addIssue({ code: 'custom', path: ['allowPlaintext'], message: 'requires --tls-dir' });
    }
    const exposed = config.requireTls ? exposedListeners(config) : [];
    if (exposed.length > 0) {
      const next = config.tlsDir === undefined ? 'enable TLS with --tls-dir' : 'remove --allow-plaintext';
      const message = `${exposed.join(', ')} would accept plaintext connections from other machines: ${next}, or listen on 127.0.0.1`;
      context.addIssue({ code: 'custom', path: ['requireTls'], message });
    }
  });

function peersProblem({ id, peers, join }: { id: string; peers: Map<string, string>; join: boolean }) {
  if (!join) {
    if (peers.has(id)) return undefined;
    return `does not include this broker, ${id}; if this broker joined an existing cluster, pass --join every time you start it`;
  }
  const others = [...peers.keys()].filter((peer) => peer !== id);
  return others.length > 0 ? undefined : 'must include at least one broker of the cluster to join';
}

/**
 * Returns the HTTP listener address. The default is the standard port on loopback, or the next free port. An
 * ephemeral port is used instead if another listener's port is within `NEAR_PORTS` of the standard port. Other
 * brokers on this machine may be configured to use the ports in that range.
 */
function httpListenOf(settings: Pick<BrokerConfig, ListenerSetting>): string | undefined {
  const { httpListen } = settings;
  if (httpListen !== undefined) return httpListen === 'off' ? undefined : httpListen;
  const { host, httpPort } = LOCAL_CLUSTER;
  const isNear = LISTENER_SETTINGS.some((setting) => {
    const { port } = splitAddress(settings[setting]?.replace(/\+$/, '') ?? '');
    return Math.abs(port - httpPort) <= NEAR_PORTS;
  });
  return isNear ? `${host}:0` : `${host}:${String(httpPort)}+`;
}

/** Validated settings, with defaults applied. */
export type BrokerSettings = z.output<typeof brokerSchema>;

/** Names of all broker settings. */
export const BROKER_SETTINGS = Object.keys(brokerSchema.shape);

/** Returns the flag for a setting, such as `--peer-listen` for `peerListen`. */
export function flagOf(setting: string): string {
  return `--${setting.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/**
 * Validates the settings of `bellwether serve` and applies defaults.
 *
 * @param labelOf - Returns the name to use for a setting in error messages, such as its flag or environment
 * variable.
 * @throws BellwetherError INVALID_REQUEST that lists every invalid setting.
 */
export function checkBrokerSettings(
  given: Readonly<Record<string, unknown>>,
  labelOf: (setting: string) => string = flagOf,
): BrokerSettings {
  const parsed = brokerSchema.safeParse(given);
  if (parsed.success) return { ...parsed.data, httpListen: httpListenOf(parsed.data) };
  const problems = parsed.error.issues.map(({ path: [setting], message }) => {
    return `${labelOf(String(setting))}: ${message}`;
  });
  throw new BellwetherError('INVALID_REQUEST', problems.join('; '), {
    metadata: { field: String(parsed.error.issues[0]?.path[0] ?? '') },
  });
}

export function brokerConfigOf(settings: BrokerSettings): BrokerConfig {
  const {
    leaderBalance,
    leaderBalanceCoolDownMs: coolDownMs,
    advertise,
    requireTls: _,
    heartbeatTimeoutMinMs: heartbeatMsMin,
    heartbeatTimeoutMaxMs: heartbeatMsMax,
    diskTimeoutMinMs: diskMsMin,
    diskTimeoutMaxMs: diskMsMax,
    ...config
  } = settings;
  return Object.freeze({
    ...config,
    advertise,
    failureTimeouts: { heartbeatMsMin, heartbeatMsMax, diskMsMin, diskMsMax },
    leaderBalance: { on: leaderBalance === 'on', coolDownMs },
  });
}
