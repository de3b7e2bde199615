/**
 * Topic config overrides and effective values.
 *
 * A topic stores only its overrides, so a new default in a later release applies to every topic without one. An
 * override has up to two stored forms:
 *
 * - A safe integer under a name in `TOPIC_CONFIG`. Every release reads this form.
 * - The given text under its Kafka name (kafka-topic-configs.ts), if the config has no integer form or the integer
 *   does not convert back to the same text. The integer is then the nearest supported value.
 */

import type { Feature } from '../base/feature-level.js';
import { BATCH_BYTES_MAX, BROKERS_MAX, INT32_MAX } from '../base/limits.js';
import {
  isKafkaConfigName,
  KAFKA_CONFIG_NAMES,
  KAFKA_TOPIC_CONFIG,
  type KafkaConfigName,
  kafkaConfigName,
  kafkaConfigProblem,
  listItems,
} from './kafka-topic-configs.js';

/** Config value that disables a retention limit. */
export const UNLIMITED = -1;

/** The definition of one topic config. `min` and `max` are inclusive. */
export interface TopicConfigRow {
  readonly unit: 'bytes' | 'ms' | 'replicas' | 'policy' | 'percent';
  readonly min: number;
  readonly max: number;
  readonly default: number;
  /** The feature that is required to set the config. Absent if every release supports the config. */
  readonly feature?: Feature;
}

export const TOPIC_CONFIG = {
  /**
   * Maximum size of a partition. Retention deletes the oldest records, but keeps at least this many bytes. -1 means
   * no limit.
   */
  retention_bytes: { unit: 'bytes', min: UNLIMITED, max: Number.MAX_SAFE_INTEGER, default: UNLIMITED },
  /** Maximum age of a record, based on its timestamp. -1 means no limit. Defaults to 7 days. */
  retention_ms: { unit: 'ms', min: UNLIMITED, max: Number.MAX_SAFE_INTEGER, default: 604_800_000 },
  /**
   * Size of a log segment file. The default is below Kafka's 1 GiB, because disk space is reclaimed in whole
   * segments.
   */
  segment_bytes: { unit: 'bytes', min: 1_048_576, max: INT32_MAX, default: 67_108_864 },
  /** Maximum size of a record batch. The lowest allowed value is the size of a batch header. */
  max_message_bytes: { unit: 'bytes', min: 61, max: BATCH_BYTES_MAX, default: BATCH_BYTES_MAX },
  /**
   * Minimum number of in-sync replicas for a produce request with acks=all. Capped at the partition's replica
   * count.
   */
  min_insync_replicas: { unit: 'replicas', min: 1, max: BROKERS_MAX, default: 1 },
  /** How long to retain a consumer group's offsets after its last commit. -1 means that offsets never expire. */
  offsets_retention_ms: {
    unit: 'ms',
    min: UNLIMITED,
    max: Number.MAX_SAFE_INTEGER,
    default: UNLIMITED,
    feature: 'extendedTopicConfigs',
  },
  /** The cleanup policy: `delete`, `compact` or `compact,delete`. See `TOPIC_CHOICES`. */
  cleanup_policy: { unit: 'policy', min: 0, max: 2, default: 0, feature: 'extendedTopicConfigs' },
  /**
   * How long to retain a tombstone after log compaction has removed the earlier records with its key. The delay
   * gives consumers time to read the tombstone. Defaults to 1 day.
   */
  delete_retention_ms: {
    unit: 'ms',
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    default: 86_400_000,
    feature: 'extendedTopicConfigs',
  },
  /**
   * Minimum percentage of uncompacted (dirty) data that triggers log compaction. A value of 50 equals Kafka's
   * `min.cleanable.dirty.ratio` of 0.5.
   */
  min_cleanable_dirty_percent: {
    unit: 'percent',
    min: 0,
    max: 100,
    default: 50,
    feature: 'extendedTopicConfigs',
  },
  /** Minimum age of a record before log compaction can remove it. */
  min_compaction_lag_ms: {
    unit: 'ms',
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    default: 0,
    feature: 'extendedTopicConfigs',
  },
  /** Whether the producer or the leader sets record timestamps. See `TOPIC_CHOICES`. */
  message_timestamp_type: { unit: 'policy', min: 0, max: 1, default: 0, feature: 'extendedTopicConfigs' },
} as const satisfies Record<string, TopicConfigRow>;

/**
 * Kafka's names for the values of enumerated configs. The stored value is the index in the list.
 *
 * - cleanup_policy: `delete` removes records beyond the retention limits. `compact` retains the latest record for
 *   each key.
 * - message_timestamp_type: `CreateTime` uses the producer's timestamp. `LogAppendTime` uses the leader's append
 *   time.
 */
export const TOPIC_CHOICES: Readonly<Partial<Record<string, readonly string[]>>> = {
  cleanup_policy: ['delete', 'compact', 'compact,delete'],
  message_timestamp_type: ['CreateTime', 'LogAppendTime'],
};
const DELETE = 0;
const COMPACT = 1;
const LOG_APPEND_TIME = 1;

/**
 * Converts a value of an enumerated config from its Kafka name to its stored number. Returns undefined if the name
 * is invalid. The items of a comma-separated value can be in any order.
 */
export function choiceOf(name: string, text: string): number | undefined {
  const choice = TOPIC_CHOICES[name]?.indexOf(listItems(text).sort().join()) ?? -1;
  return choice < 0 ? undefined : choice;
}

/** Returns whether the topic uses `LogAppendTime` timestamps. */
export function hasAppendTimes({ message_timestamp_type: type }: TopicConfig): boolean {
  return type === LOG_APPEND_TIME;
}

/** Returns whether the cleanup policy includes `delete`, which enables size and time retention. */
export function deletesOldRecords({ cleanup_policy: policy }: TopicConfig): boolean {
  return policy !== COMPACT;
}

/** Returns whether the cleanup policy includes `compact`, which requires every record to have a key. */
export function isCompacted({ cleanup_policy: policy }: TopicConfig): boolean {
  return policy !== DELETE;
}

export type TopicConfigName = keyof typeof TOPIC_CONFIG;

/** All topic config names, in storage and display order. */
export const TOPIC_CONFIG_NAMES = Object.keys(TOPIC_CONFIG) as readonly TopicConfigName[];

/** The configs set explicitly on a topic. Other configs use their defaults. */
export type TopicOverrides = Readonly<
  Partial<Record<TopicConfigName, number>> & Partial<Record<KafkaConfigName, string>>
>;

export type OverrideName = keyof TopicOverrides;

/** All keys of `TopicOverrides`, in storage order. */
export const OVERRIDE_NAMES: readonly OverrideName[] = [...TOPIC_CONFIG_NAMES, ...KAFKA_CONFIG_NAMES];

/** Configs that are stored only as text and have an effective value. The values are capped at 2^53 - 1. */
type DerivedConfigName =
  | 'segment_ms'
  | 'max_compaction_lag_ms'
  | 'message_timestamp_before_max_ms'
  | 'message_timestamp_after_max_ms';

/** The effective config of a topic: its overrides merged with the defaults. */
export type TopicConfig = Readonly<Record<TopicConfigName | DerivedConfigName, number>>;

const DIRTY_RATIO = 'min.cleanable.dirty.ratio';
const PERCENT = 100;

/** Returns the integer config that stores a Kafka config, if there is one. */
function integerName(name: KafkaConfigName): TopicConfigName | undefined {
  return name === DIRTY_RATIO ? 'min_cleanable_dirty_percent' : topicConfigName(name);
}

/** Resolves any spelling of a config name. Returns the integer name if the config has one. */
export function overrideName(text: string): OverrideName | undefined {
  const name = kafkaConfigName(text);
  return name === undefined ? topicConfigName(text) : (integerName(name) ?? name);
}

/** Returns the stored forms of a valid Kafka config value. */
export function overridesOfText(name: KafkaConfigName, text: string): TopicOverrides {
  const integer = integerName(name);
  if (integer === undefined) return { [name]: text };
  const { min, max } = TOPIC_CONFIG[integer];
  const value =
    name === DIRTY_RATIO ? Math.round(Number(text) * PERCENT) : (choiceOf(integer, text) ?? Number(text));
  const stored = { [integer]: Math.min(Math.max(value, min), max) };
  return textOverride(stored, name) === text ? stored : { ...stored, [name]: text };
}

/** Returns the override of a Kafka config in Kafka's format, or undefined if the topic uses the default. */
export function textOverride(overrides: TopicOverrides, name: KafkaConfigName): string | undefined {
  const integer = integerName(name);
  const value = integer && overrides[integer];
  if (overrides[name] !== undefined || integer === undefined || value === undefined) return overrides[name];
  return TOPIC_CHOICES[integer]?.[value] ?? String(name === DIRTY_RATIO ? value / PERCENT : value);
}

/** Returns the overrides that are stored as text. */
export function textOverrides(overrides: Readonly<Record<string, unknown>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(overrides).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );
}

/** Returns the overrides that are stored as integers. */
export function integerOverrides(overrides: TopicOverrides): TopicOverrides {
  return Object.fromEntries(Object.entries(overrides).filter(([name]) => isTopicConfigName(name)));
}

/** Returns the record timestamps that the topic accepts now, or undefined if it accepts all. */
export function timestampRange(
  config: TopicConfig,
  clock: { wallMs(): number },
): { readonly minMs: number; readonly maxMs: number } | undefined {
  const { message_timestamp_before_max_ms: before, message_timestamp_after_max_ms: after } = config;
  if (hasAppendTimes(config) || Math.min(before, after) === Number.MAX_SAFE_INTEGER) return undefined;
  const nowMs = Math.floor(clock.wallMs());
  return { minMs: Math.max(nowMs - before, 0), maxMs: Math.min(nowMs + after, Number.MAX_SAFE_INTEGER) };
}

/** Resolves a config name written with underscores or with dots. Returns undefined if the name is unknown. */
export function topicConfigName(text: string): TopicConfigName | undefined {
  const name = text.replaceAll('.', '_');
  return TOPIC_CONFIG_NAMES.find((known) => known === name);
}

/** Validates a config value. Returns an error message, or undefined if the value is valid. */
export function topicConfigProblem(name: TopicConfigName, value: number): string | undefined {
  const { min, max }: TopicConfigRow = TOPIC_CONFIG[name];
  if (Number.isSafeInteger(value) && value >= min && value <= max) return undefined;
  return `must be an integer from ${String(min)} to ${String(max)}`;
}

/** Returns the effective config by merging the overrides with the defaults. */
export function effectiveTopicConfig(overrides: TopicOverrides): TopicConfig {
  const of = (name: TopicConfigName): number => overrides[name] ?? TOPIC_CONFIG[name].default;
  const ofText = (name: KafkaConfigName): number =>
    Math.min(Number(overrides[name] ?? KAFKA_TOPIC_CONFIG[name].default), Number.MAX_SAFE_INTEGER);
  return {
    retention_bytes: of('retention_bytes'),
    retention_ms: of('retention_ms'),
    segment_bytes: of('segment_bytes'),
    max_message_bytes: of('max_message_bytes'),
    min_insync_replicas: of('min_insync_replicas'),
    offsets_retention_ms: of('offsets_retention_ms'),
    cleanup_policy: of('cleanup_policy'),
    delete_retention_ms: of('delete_retention_ms'),
    min_cleanable_dirty_percent: of('min_cleanable_dirty_percent'),
    min_compaction_lag_ms: of('min_compaction_lag_ms'),
    message_timestamp_type: of('message_timestamp_type'),
    segment_ms: ofText('segment.ms'),
    max_compaction_lag_ms: ofText('max.compaction.lag.ms'),
    message_timestamp_before_max_ms: ofText('message.timestamp.before.max.ms'),
    message_timestamp_after_max_ms: ofText('message.timestamp.after.max.ms'),
  };
}

/**
 * Returns `overrides` with `set` applied and `reset` removed. The key order is fixed, so that all brokers serialize
 * the result identically. Setting or resetting an integer config also replaces its text form.
 */
export function alterOverrides(
  overrides: TopicOverrides,
  set: TopicOverrides,
  reset: readonly OverrideName[],
): TopicOverrides {
  const after: Record<string, number | string> = {};
  for (const name of OVERRIDE_NAMES) {
    const primary = isKafkaConfigName(name) ? (integerName(name) ?? name) : name;
    const value = set[primary] !== undefined || reset.includes(primary) ? set[name] : overrides[name];
    if (value !== undefined) after[name] = value;
  }
  return after;
}

/** Returns the features that these overrides require. */
export function featuresOf(overrides: TopicOverrides): Feature[] {
  const rows = TOPIC_CONFIG_NAMES.filter((name) => overrides[name] !== undefined).map(
    (name): TopicConfigRow => TOPIC_CONFIG[name],
  );
  const features = rows.flatMap(({ feature }) => feature ?? []);
  return Object.keys(overrides).some(isKafkaConfigName) ? [...features, 'textTopicConfigs'] : features;
}

/** Returns whether `value` contains only known config names with values in range. */
export function isTopicOverrides(value: unknown): value is TopicOverrides {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  return Object.entries(value).every(([name, each]: [string, unknown]) =>
    isKafkaConfigName(name)
      ? typeof each === 'string' && kafkaConfigProblem(KAFKA_TOPIC_CONFIG[name], each) === undefined
      : isTopicConfigName(name) && typeof each === 'number' && topicConfigProblem(name, each) === undefined,
  );
}

export function isOverrideName(value: unknown): value is OverrideName {
  return isTopicConfigName(value) || isKafkaConfigName(value);
}

function isTopicConfigName(value: unknown): value is TopicConfigName {
  return TOPIC_CONFIG_NAMES.some((known) => known === value);
}
