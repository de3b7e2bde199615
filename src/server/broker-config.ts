/** What one broker is told at its start, and the bounds of each setting. */

import { z } from 'zod';
import {
  addressProblem,
  ANONYMOUS,
  DEFAULT_CLUSTER_NAME,
  isBrokerName,
  isHostName,
  isLoopback,
  isUserName,
  LOCAL_CLUSTER,
  splitAddress,
} from '../base/config.js';
import { BellwetherError } from '../errors/bellwether-error.js';
import { FEATURE_LEVEL, FEATURE_LEVEL_FIRST } from '../base/feature-level.js';
import { BROKERS_MAX, COOL_DOWN_MS_MAX, PARTITIONS_MAX } from '../base/limits.js';

/** Everything that one broker is told at its start. */
export interface BrokerConfig {
  /** Name of this broker, unique in the cluster. */
  readonly id: string;
  /** Guards against mixing data folders of different clusters. */
  readonly cluster: string;
  /** HOST:PORT for clients; port 0 takes a free one. */
  readonly listen: string;
  /** HOST:PORT for the other brokers. */
  readonly peerListen: string;
  /** HOST:PORT that clients are told; undefined for that of `listen`. */
  readonly advertise: string | undefined;
  /**
   * HOST:PORT for Kafka's clients; where it is left out this broker does not listen for them. With a "+" behind it the next
   * free port is taken where that one is not free.
   */
  readonly kafkaListen?: string | undefined;
  /** HOST:PORT that Kafka's clients are told; that of `kafkaListen` where it is left out. */
  readonly kafkaAdvertise?: string | undefined;
  /** HOST:PORT for clients that are outside of the brokers' network, as that of containers is one. */
  readonly outsideListen?: string | undefined;
  /** HOST:PORT that those are told; that of `outsideListen` where it is left out. */
  readonly outsideAdvertise?: string | undefined;
  /** The same for Kafka's clients. */
  readonly kafkaOutsideListen?: string | undefined;
  readonly kafkaOutsideAdvertise?: string | undefined;
  /** HOST:PORT for probes and metrics, with "+" as above; where it is left out this broker does not listen for them. */
  readonly httpListen?: string | undefined;
  /** What people may do in the console at `httpListen`; `read` where it is left out. */
  readonly console?: 'off' | 'read' | 'manage' | undefined;
  /** Names by which its console is called, besides those that it has anyway. */
  readonly consoleHosts?: readonly string[] | undefined;
  /** Partitions of a topic that is created without a number; 1 where it is left out. */
  readonly defaultPartitions?: number | undefined;
  /**
   * Peer addresses by name. To begin a cluster every broker's, this one's included; the order is a preference.
   * To join one, those to dial first.
   */
  readonly peers: ReadonlyMap<string, string>;
  /** With a fresh data folder: join an existing cluster instead of beginning one. */
  readonly join: boolean;
  /** Data folder. */
  readonly data: string;
  /** Folder with the certificates of this broker; without TLS where it is left out. */
  readonly tlsDir?: string | undefined;
  /** With `tlsDir`: takes callers without TLS too, for as long as a cluster moves to TLS. */
  readonly allowPlaintext?: boolean | undefined;
  /** Empty for none. */
  readonly rack: string;
  /** Users who may do everything. Where it is left out rights do not hold: everybody may. */
  readonly admins?: readonly string[] | undefined;
  /** Whether this broker hands partitions back to their preferred leaders; undefined for the default, on. */
  readonly leaderBalance?: LeaderBalanceConfig | undefined;
  /** Pause between two looks for records that are past their retention; 60 s where it is left out. */
  readonly retentionCheckMs?: number | undefined;
  /** Bytes of the disk that are not for records; 256 MiB where it is left out. */
  readonly diskReserveBytes?: number | undefined;
  /** Highest feature level that this broker says it knows; that of its release where it is left out. */
  readonly featureLevel?: number | undefined;
  /** How long every broker must know a feature level before it is put in force; 10 minutes where it is left out. */
  readonly featureLevelDelayMs?: number | undefined;
}

const LISTENER_SETTINGS = [
  'listen',
  'peerListen',
  'kafkaListen',
  'outsideListen',
  'kafkaOutsideListen',
  'httpListen',
] as const;
type ListenerSetting = (typeof LISTENER_SETTINGS)[number];

/** Each names what clients are told of the listener behind it. */
const ADVERTISED = [
  ['kafkaAdvertise', 'kafkaListen'],
  ['outsideAdvertise', 'outsideListen'],
  ['kafkaOutsideAdvertise', 'kafkaOutsideListen'],
] as const;

/** Listeners that other machines reach without TLS, each as HOST:PORT. */
export function exposedListeners(
  config: Pick<BrokerConfig, ListenerSetting | 'tlsDir' | 'allowPlaintext'>,
): string[] {
  if (config.tlsDir !== undefined && config.allowPlaintext !== true) return [];
  return LISTENER_SETTINGS.flatMap((setting) => {
    const at = config[setting];
    return at === undefined || at === 'off' || isLoopback(at) ? [] : at.replace(/\+$/, '');
  });
}

export interface LeaderBalanceConfig {
  readonly on: boolean;
  /** How long a broker that came back is left alone. */
  readonly coolDownMs: number;
}

const COOL_DOWN_MS_DEFAULT = 60_000;

/** As many as are tried for a port behind which stands a "+". */
const NEAR_PORTS = 100;

/** Bounds of the pause between two looks for records that are past their retention. */
const RETENTION_CHECK_MS_MIN = 100;
const RETENTION_CHECK_MS_MAX = 86_400_000;

/** A pause of an upgrade longer than this is none: say --feature-level instead. */
const FEATURE_LEVEL_DELAY_MS_MAX = 2_419_200_000;

const text = z.string({
  error: ({ input }) => (input === undefined ? 'is missing' : 'must be a text'),
});

/** On or off: a flag without a value, "true" or "false" in the environment. */
const toggle = z
  .union(
    [z.boolean(), z.enum(['true', 'false']).transform((value) => value === 'true')],
    'must be true or false',
  )
  .default(false);

const name = text.refine(isBrokerName, 'must have 1 to 64 characters a-z, A-Z, 0-9, ".", "_" or "-"');

/** A text of which `problemOf` says what is wrong with it. */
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
    if (map.has(id)) context.addIssue({ code: 'custom', message: `names ${id} twice` });
    map.set(id, at);
  }
  if (map.size > BROKERS_MAX) {
    context.addIssue({ code: 'custom', message: `names more than ${String(BROKERS_MAX)} brokers` });
  }
  return map;
});

const admins = text
  .transform((value) => value.split(',').map((user) => user.trim()))
  .refine((users) => users.every(isUserName), 'must be names of users, separated by commas')
  .refine((users) => !users.includes(ANONYMOUS), `must not name ${ANONYMOUS}: that is everybody`);

const consoleHosts = text
  .transform((value) => value.split(',').map((host) => host.trim()))
  .refine((hosts) => hosts.every(isHostName), 'must be names of hosts without ports, separated by commas');

const coolDown = text
  .regex(/^\d{1,7}$/, 'must be a whole number')
  .transform(Number)
  .refine((ms) => ms <= COOL_DOWN_MS_MAX, `must be at most ${String(COOL_DOWN_MS_MAX)}`);

const retentionCheck = text
  .regex(/^\d{1,8}$/, 'must be a whole number')
  .transform(Number)
  .refine(
    (ms) => ms >= RETENTION_CHECK_MS_MIN && ms <= RETENTION_CHECK_MS_MAX,
    `must be from ${String(RETENTION_CHECK_MS_MIN)} to ${String(RETENTION_CHECK_MS_MAX)}`,
  );

const diskReserve = text.regex(/^\d{1,15}$/, 'must be a whole number').transform(Number);

const partitions = text
  .regex(/^\d{1,5}$/, 'must be a whole number')
  .transform(Number)
  .refine((count) => count >= 1 && count <= PARTITIONS_MAX, `must be from 1 to ${String(PARTITIONS_MAX)}`);

const featureLevel = text
  .regex(/^\d{1,3}$/, 'must be a whole number')
  .transform(Number)
  .refine(
    (level) => level >= FEATURE_LEVEL_FIRST && level <= FEATURE_LEVEL,
    `must be from ${String(FEATURE_LEVEL_FIRST)} to ${String(FEATURE_LEVEL)}, the highest that this release knows`,
  );

const featureLevelDelay = text
  .regex(/^\d{1,9}$/, 'must be a whole number')
  .transform(Number)
  .refine(
    (ms) => ms <= FEATURE_LEVEL_DELAY_MS_MAX,
    `must be at most ${String(FEATURE_LEVEL_DELAY_MS_MAX)}, four weeks`,
  );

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
    diskReserveBytes: diskReserve.optional(),
    featureLevel: featureLevel.optional(),
    featureLevelDelayMs: featureLevelDelay.optional(),
  })
  .superRefine((config, context) => {
    const problem = peersProblem(config);
    if (problem !== undefined) context.addIssue({ code: 'custom', path: ['peers'], message: problem });
    for (const [advertise, listen] of ADVERTISED) {
      if (config[advertise] === undefined || config[listen] !== undefined) continue;
      context.addIssue({ code: 'custom', path: [advertise], message: `needs ${flagOf(listen)}` });
    }
    if (config.allowPlaintext && config.tlsDir === undefined) {
      context.addIssue({ code: 'custom', path: ['allowPlaintext'], message: 'needs --tls-dir' });
    }
    const exposed = config.requireTls ? exposedListeners(config) : [];
    if (exposed.length > 0) {
      const next =
        config.tlsDir === undefined ? 'name certificates with --tls-dir' : 'leave out --allow-plaintext';
      const message = `other machines would reach ${exposed.join(', ')} without TLS: ${next}, or listen on 127.0.0.1`;
      context.addIssue({ code: 'custom', path: ['requireTls'], message });
    }
  });

function peersProblem({ id, peers, join }: { id: string; peers: Map<string, string>; join: boolean }) {
  if (!join) {
    if (peers.has(id)) return undefined;
    return `does not name this broker, ${id}; one that joined its cluster is started with --join every time`;
  }
  const others = [...peers.keys()].filter((peer) => peer !== id);
  return others.length > 0 ? undefined : 'names no broker of the cluster to join';
}

/**
 * A broker that is told nothing serves this machine, at the usual port or the next free one: far from those that it was
 * told for other things, as its neighbours may have been told the next ones.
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

/** Settings as they were checked, with the defaults of those that were left out. */
export type BrokerSettings = z.output<typeof brokerSchema>;

/** The names of all settings. */
export const BROKER_SETTINGS = Object.keys(brokerSchema.shape);

/** The flag of a setting: `peerListen` is --peer-listen. */
export function flagOf(setting: string): string {
  return `--${setting.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/**
 * Checks the settings of `bellwether serve`.
 *
 * @param placeOf - Where a setting was made, for messages.
 * @throws BellwetherError INVALID_REQUEST that names every setting that is wrong, all at once.
 */
export function checkBrokerSettings(
  given: Readonly<Record<string, unknown>>,
  placeOf: (setting: string) => string = flagOf,
): BrokerSettings {
  const parsed = brokerSchema.safeParse(given);
  if (parsed.success) return { ...parsed.data, httpListen: httpListenOf(parsed.data) };
  const problems = parsed.error.issues.map(({ path: [setting], message }) => {
    return `${placeOf(String(setting))}: ${message}`;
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
    ...config
  } = settings;
  return Object.freeze({ ...config, advertise, leaderBalance: { on: leaderBalance === 'on', coolDownMs } });
}
