/**
 * What can be set for a topic: names, units, bounds and defaults. Pure.
 *
 * Names, units and defaults (but two) are Kafka's, with underscores for its points. A topic stores only what was set for
 * it, so that a default that changes in a later version changes for every topic that never asked for another.
 */

import { FEATURE_LEVEL_FIRST } from '../base/feature-level.js';
import { BATCH_BYTES_MAX, BROKERS_MAX, INT32_MAX } from '../base/limits.js';

/** No limit, for what is kept. */
export const UNLIMITED = -1;

/** What one entry may be. Both bounds are inclusive. */
export interface TopicConfigRow {
  readonly unit: 'bytes' | 'ms' | 'replicas' | 'policy' | 'percent';
  readonly min: number;
  readonly max: number;
  readonly default: number;
  /** The first release does not know it: it can be set from this feature level on. */
  readonly featureLevel?: number;
}

export const TOPIC_CONFIG = {
  /** The oldest records of a partition are deleted while the rest still has as many bytes; -1 for never. */
  retention_bytes: { unit: 'bytes', min: UNLIMITED, max: Number.MAX_SAFE_INTEGER, default: UNLIMITED },
  /** Records older than this are deleted, by their timestamp; -1 for never. 7 days. */
  retention_ms: { unit: 'ms', min: UNLIMITED, max: Number.MAX_SAFE_INTEGER, default: 604_800_000 },
  /** Size of one file of a partition's log on disk. Less than Kafka's 1 GiB: what is too old goes by whole files. */
  segment_bytes: { unit: 'bytes', min: 1_048_576, max: INT32_MAX, default: 67_108_864 },
  /** Largest record batch that is accepted; the smallest that may be asked for is a batch's header. */
  max_message_bytes: { unit: 'bytes', min: 61, max: BATCH_BYTES_MAX, default: BATCH_BYTES_MAX },
  /** Replicas that must be in sync for a produce with acks all; of a partition with fewer, all of them. */
  min_insync_replicas: { unit: 'replicas', min: 1, max: BROKERS_MAX, default: 1 },
  /** The offsets of a consumer group that has committed nothing for this long are deleted; -1 for never. */
  offsets_retention_ms: {
    unit: 'ms',
    min: UNLIMITED,
    max: Number.MAX_SAFE_INTEGER,
    default: UNLIMITED,
    featureLevel: 2,
  },
  /** What becomes of old records: see TOPIC_CHOICES. */
  cleanup_policy: { unit: 'policy', min: 0, max: 2, default: 0, featureLevel: 2 },
  /** How long a tombstone stays after what it deletes was cleaned away, for readers that have begun before. 1 day. */
  delete_retention_ms: {
    unit: 'ms',
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    default: 86_400_000,
    featureLevel: 2,
  },
  /** A partition is cleaned when this much of it is new. Kafka: `min.cleanable.dirty.ratio`, 0.5 for 50. */
  min_cleanable_dirty_percent: { unit: 'percent', min: 0, max: 100, default: 50, featureLevel: 2 },
  /** Records that are younger are not cleaned away. */
  min_compaction_lag_ms: { unit: 'ms', min: 0, max: Number.MAX_SAFE_INTEGER, default: 0, featureLevel: 2 },
  /** Whose clock a record has its time from: see TOPIC_CHOICES. */
  message_timestamp_type: { unit: 'policy', min: 0, max: 1, default: 0, featureLevel: 2 },
} as const satisfies Record<string, TopicConfigRow>;

/**
 * The entries that are a choice, and what each number stands for, in Kafka's words.
 *
 * - cleanup_policy: records that are too old or too many are deleted; the last one of each key stays; both.
 * - message_timestamp_type: the time of a record is that of its producer, or that at which the leader appended it.
 */
export const TOPIC_CHOICES: Readonly<Partial<Record<string, readonly string[]>>> = {
  cleanup_policy: ['delete', 'compact', 'compact,delete'],
  message_timestamp_type: ['CreateTime', 'LogAppendTime'],
};
const DELETE = 0;
const COMPACT = 1;
const LOG_APPEND_TIME = 1;

/** The number of a choice as Kafka's tools write it, several words in any order; undefined for anything else. */
export function choiceOf(name: string, text: string): number | undefined {
  const words = text.split(',').map((word) => word.trim());
  const choice = TOPIC_CHOICES[name]?.indexOf(words.sort().join()) ?? -1;
  return choice < 0 ? undefined : choice;
}

/** Whether records have the time at which the leader appended them. */
export function hasAppendTimes({ message_timestamp_type: type }: TopicConfig): boolean {
  return type === LOG_APPEND_TIME;
}

/** Whether records may be deleted because they are old, or many. */
export function deletesOldRecords({ cleanup_policy: policy }: TopicConfig): boolean {
  return policy !== COMPACT;
}

/** Whether only the last record of each key is to stay, so that each needs one. */
export function isCompacted({ cleanup_policy: policy }: TopicConfig): boolean {
  return policy !== DELETE;
}

export type TopicConfigName = keyof typeof TOPIC_CONFIG;

/** All names, in the order in which they are stored and shown. */
export const TOPIC_CONFIG_NAMES = Object.keys(TOPIC_CONFIG) as readonly TopicConfigName[];

/** What was set for a topic; the rest has its default. */
export type TopicOverrides = Readonly<Partial<Record<TopicConfigName, number>>>;

/** What is in force for a topic. */
export type TopicConfig = Readonly<Record<TopicConfigName, number>>;

/** The name, written with underscores or as Kafka has it, with points; undefined for any other. */
export function topicConfigName(text: string): TopicConfigName | undefined {
  const name = text.replaceAll('.', '_');
  return TOPIC_CONFIG_NAMES.find((known) => known === name);
}

/** What is wrong with a value; undefined when it is right. */
export function topicConfigProblem(name: TopicConfigName, value: number): string | undefined {
  const { min, max }: TopicConfigRow = TOPIC_CONFIG[name];
  if (Number.isSafeInteger(value) && value >= min && value <= max) return undefined;
  return `must be an integer from ${String(min)} to ${String(max)}`;
}

/** What is in force, given what was set. */
export function configInForce(overrides: TopicOverrides): TopicConfig {
  const of = (name: TopicConfigName): number => overrides[name] ?? TOPIC_CONFIG[name].default;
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
  };
}

/** `overrides` with the entries of `set`, without those of `reset`; in the one order, on every broker the same. */
export function altered(
  overrides: TopicOverrides,
  set: TopicOverrides,
  reset: readonly TopicConfigName[],
): TopicOverrides {
  const after: Partial<Record<TopicConfigName, number>> = {};
  for (const name of TOPIC_CONFIG_NAMES) {
    const value = set[name] ?? (reset.includes(name) ? undefined : overrides[name]);
    if (value !== undefined) after[name] = value;
  }
  return after;
}

/** The feature level that a cluster must have for such overrides. */
export function featureLevelOf(overrides: TopicOverrides): number {
  const rows = TOPIC_CONFIG_NAMES.filter((name) => overrides[name] !== undefined).map(
    (name): TopicConfigRow => TOPIC_CONFIG[name],
  );
  return Math.max(FEATURE_LEVEL_FIRST, ...rows.map(({ featureLevel = FEATURE_LEVEL_FIRST }) => featureLevel));
}

/** True for entries of known names with values within their bounds. */
export function isTopicOverrides(value: unknown): value is TopicOverrides {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  return Object.entries(value).every(
    ([name, each]: [string, unknown]) =>
      isTopicConfigName(name) && typeof each === 'number' && topicConfigProblem(name, each) === undefined,
  );
}

export function isTopicConfigName(value: unknown): value is TopicConfigName {
  return TOPIC_CONFIG_NAMES.some((known) => known === value);
}
