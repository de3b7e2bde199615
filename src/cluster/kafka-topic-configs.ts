/** The topic configs of Apache Kafka 4.4, with their types, defaults and valid values. */

export interface KafkaConfigRow {
  readonly type: 'boolean' | 'string' | 'int' | 'long' | 'double' | 'list';
  readonly default: string;
  /** Describes the valid values. Completes the sentence "must be ...". */
  readonly expected: string;
  readonly accepts: (text: string) => boolean;
}

/** Maximum length of a list value. Kafka has the same limit. */
const LIST_LENGTH_MAX = 32_767;
/** Maximum length of any other value. */
const SCALAR_LENGTH_MAX = 64;

const INT_MAX = 2n ** 31n - 1n;
const LONG_MAX = 2n ** 63n - 1n;
const LONG_MIN = -(2n ** 63n);

function integer(type: 'int' | 'long', standard: bigint, min: bigint, max: bigint): KafkaConfigRow {
  return {
    type,
    default: String(standard),
    expected: `an integer from ${String(min)} to ${String(max)}`,
    accepts: (text) => /^[+-]?\d+$/.test(text) && BigInt(text) >= min && BigInt(text) <= max,
  };
}

const int = (standard: bigint, min: bigint, max = INT_MAX) => integer('int', standard, min, max);
export const long = (standard: bigint, min: bigint): KafkaConfigRow =>
  integer('long', standard, min, LONG_MAX);

/** Defines a config with a fixed set of values. The first value is the default. */
function oneOf(...values: readonly [string, ...string[]]): KafkaConfigRow {
  const expected = `one of ${values.join(', ')}`;
  return { type: 'string', default: values[0], expected, accepts: (text) => values.includes(text) };
}

const BOOLEAN: KafkaConfigRow = {
  type: 'boolean',
  default: 'false',
  expected: 'true or false',
  accepts: (text) => /^(?:true|false)$/i.test(text),
};

/** Defines a boolean config for a missing feature that would be unsafe to ignore. */
function alwaysFalse(reason: string): KafkaConfigRow {
  return { ...BOOLEAN, expected: `false, because ${reason}`, accepts: (text) => /^false$/i.test(text) };
}

const THROTTLED_REPLICAS: KafkaConfigRow = {
  type: 'list',
  default: '',
  expected: '* or a list of PARTITION:BROKER pairs',
  accepts: (text) => text === '*' || listItems(text).every((item) => /^\d+:\d+$/.test(item)),
};

/** The defaults are Kafka's, except where a comment says otherwise. */
export const KAFKA_TOPIC_CONFIG = {
  'cleanup.policy': {
    type: 'list',
    default: 'delete',
    expected: 'delete, compact or compact,delete',
    accepts: (text) => text.split(',').every((item) => ['compact', 'delete'].includes(item.trim())),
  },
  'compression.gzip.level': {
    ...int(-1n, -1n, 9n),
    expected: '-1 or an integer from 1 to 9',
    accepts: (text) => /^(?:-0*1|\+?0*[1-9])$/.test(text),
  },
  'compression.lz4.level': int(9n, 1n, 17n),
  'compression.type': oneOf('producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'),
  'compression.zstd.level': int(3n, -131_072n, 22n),
  'delete.retention.ms': long(86_400_000n, 0n),
  'errors.deadletterqueue.group.enable': BOOLEAN,
  'file.delete.delay.ms': long(60_000n, 0n),
  'flush.messages': long(LONG_MAX, 1n),
  'flush.ms': long(LONG_MAX, 0n),
  'follower.replication.throttled.replicas': THROTTLED_REPLICAS,
  'index.interval.bytes': int(4_096n, 0n),
  'leader.replication.throttled.replicas': THROTTLED_REPLICAS,
  'local.retention.bytes': long(-2n, -2n),
  'local.retention.ms': long(-2n, -2n),
  'max.compaction.lag.ms': long(LONG_MAX, 1n),
  'max.decompressed.message.bytes': int(INT_MAX - 8n, 1n, INT_MAX - 8n),
  // Kafka's default is 1048588.
  'max.message.bytes': int(1_048_576n, 0n),
  // Kafka's default is one hour.
  'message.timestamp.after.max.ms': long(LONG_MAX, 0n),
  'message.timestamp.before.max.ms': long(LONG_MAX, 0n),
  'message.timestamp.type': oneOf('CreateTime', 'LogAppendTime'),
  'min.cleanable.dirty.ratio': {
    type: 'double',
    default: '0.5',
    expected: 'a number from 0 to 1',
    accepts: (text) =>
      /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i.test(text) && Number(text) >= 0 && Number(text) <= 1,
  },
  'min.compaction.lag.ms': long(0n, 0n),
  'min.insync.replicas': int(1n, 1n),
  preallocate: BOOLEAN,
  'remote.copy.lag.bytes': long(-1n, -1n),
  'remote.copy.lag.ms': long(0n, -1n),
  'remote.log.copy.disable': BOOLEAN,
  'remote.log.delete.on.disable': BOOLEAN,
  'remote.storage.enable': alwaysFalse('tiered storage is not supported'),
  'retention.bytes': long(-1n, LONG_MIN),
  'retention.ms': long(604_800_000n, -1n),
  // Kafka's default is 1 GiB.
  'segment.bytes': int(67_108_864n, 1_048_576n),
  'segment.index.bytes': int(10_485_760n, 4n),
  'segment.jitter.ms': long(0n, 0n),
  'segment.ms': long(604_800_000n, 1n),
  'unclean.leader.election.enable': alwaysFalse('Raft never elects a replica that lacks committed records'),
} as const satisfies Record<string, KafkaConfigRow>;

export type KafkaConfigName = keyof typeof KAFKA_TOPIC_CONFIG;

/** All names, in storage and display order. */
export const KAFKA_CONFIG_NAMES = Object.keys(KAFKA_TOPIC_CONFIG) as readonly KafkaConfigName[];

export function isKafkaConfigName(name: unknown): name is KafkaConfigName {
  return typeof name === 'string' && Object.hasOwn(KAFKA_TOPIC_CONFIG, name);
}

/** Resolves a name written with dots or with underscores. Returns undefined if Kafka has no such topic config. */
export function kafkaConfigName(text: string): KafkaConfigName | undefined {
  const name = text.replaceAll('_', '.');
  return isKafkaConfigName(name) ? name : undefined;
}

/** Validates a value. Returns an error message, or undefined if the value is valid. */
export function kafkaConfigProblem(row: KafkaConfigRow, text: string): string | undefined {
  const lengthMax = row.type === 'list' ? LIST_LENGTH_MAX : SCALAR_LENGTH_MAX;
  if (text.length > lengthMax) return `must be at most ${String(lengthMax)} characters long`;
  return row.accepts(text) ? undefined : `must be ${row.expected}`;
}

/** Returns the distinct, non-empty items of a comma-separated list. */
export function listItems(text: string): string[] {
  return [...new Set(text.split(',').map((item) => item.trim()))].filter((item) => item !== '');
}
