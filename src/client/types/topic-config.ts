/** Public SDK types for topic configs. */
import type { TopicInfo } from './base.js';

/** Names of all topic configs, in the order that brokers return them. */
export const TOPIC_CONFIG_NAMES = [
  'retention_bytes',
  'retention_ms',
  'segment_bytes',
  'max_message_bytes',
  'min_insync_replicas',
  'offsets_retention_ms',
  'cleanup_policy',
  'delete_retention_ms',
  'min_cleanable_dirty_percent',
  'min_compaction_lag_ms',
  'message_timestamp_type',
] as const;

/**
 * Name of a topic config. The names are based on Kafka's config names, with underscores in place of dots.
 * - `retention_bytes`: retention size of a partition. The oldest records are deleted, but at least this many bytes
 *   are retained. Defaults to -1 (no limit).
 * - `retention_ms`: maximum age of a record, based on its timestamp. -1 means no limit. Defaults to 604800000 (7
 *   days).
 * - `segment_bytes`: size of a log segment, from 1 MiB to 2147483647. Defaults to 64 MiB.
 * - `max_message_bytes`: maximum size of a record batch, capped at 1048576, which is the default.
 * - `min_insync_replicas`: minimum number of in-sync replicas for a produce request with acks 'all', from 1 to 7. A
 *   value above the replication factor is rejected. Defaults to 1.
 * - `offsets_retention_ms`: retention time of a committed offset, measured from the consumer group's last commit to
 *   the partition. Defaults to -1 (offsets never expire). An offset does not expire while a member of the group
 *   subscribes to the topic.
 * - `cleanup_policy`: 0 (`delete`, the default) applies the retention limits. 1 (`compact`) retains the latest
 *   record for each key. 2 combines `delete` and `compact`.
 * - `delete_retention_ms`: retention time of a tombstone, measured from the removal of the earlier records with the
 *   same key. Defaults to 86400000 (1 day).
 * - `min_cleanable_dirty_percent`: minimum uncompacted percentage of a partition that triggers log compaction
 *   (Kafka: `min.cleanable.dirty.ratio`). Defaults to 50.
 * - `min_compaction_lag_ms`: minimum age of a record before log compaction can remove it. Defaults to 0.
 * - `message_timestamp_type`: 0 (`CreateTime`, the default) keeps the producer's timestamp. 1 (`LogAppendTime`)
 *   uses the leader's append time.
 */
export type TopicConfigName = (typeof TOPIC_CONFIG_NAMES)[number];

/** Name of a Kafka topic config, such as `segment.ms` or `compression.type`. */
export type KafkaTopicConfigName = `${string}.${string}` | 'preallocate';

/**
 * Topic config values by name. Omitted configs are left unchanged. A config with a Kafka name takes a string in
 * Kafka's format.
 */
export type TopicConfig = Readonly<
  Partial<Record<TopicConfigName, number>> & Partial<Record<KafkaTopicConfigName, string | number>>
>;

/** Effective value and source of one topic config. */
export interface TopicConfigEntry {
  /** Config name: a `TopicConfigName`, or a name that only newer brokers support. */
  readonly name: string;
  /** Effective value of the config. */
  readonly value: number;
  /**
   * Source of the value: `TOPIC` for a topic override, or `DEFAULT`. `UNKNOWN` is a source that this SDK version
   * does not recognize.
   */
  readonly source: 'DEFAULT' | 'TOPIC' | 'UNKNOWN';
  /** Unit of the value: "bytes", "ms", "replicas", "percent", or "policy" for an enumeration. */
  readonly unit: string;
}

/** Partitions and configs of a topic. */
export interface TopicDescription extends TopicInfo {
  /** All integer configs of the topic, including defaults, in a fixed order. */
  readonly config: readonly TopicConfigEntry[];
  /**
   * Overrides that `config` cannot represent exactly, by Kafka name, as they were given. Absent if there are none.
   */
  readonly textConfig?: Readonly<Record<string, string>>;
}

/** Changes to apply with `Admin.alterTopicConfig`. */
export interface TopicConfigChange {
  /** Configs to override, with their new values. */
  readonly set?: TopicConfig;
  /** Configs to reset to their defaults. */
  readonly reset?: readonly (TopicConfigName | KafkaTopicConfigName)[];
}
