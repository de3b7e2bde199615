/** Converts topic configs to and from the formats of Kafka's admin APIs. */

import {
  KAFKA_CONFIG_NAMES,
  KAFKA_TOPIC_CONFIG,
  type KafkaConfigRow,
  isKafkaConfigName,
  listItems,
} from '../../cluster/kafka-topic-configs.js';
import { textOverride, TOPIC_CONFIG, type TopicOverrides } from '../../cluster/topic-config.js';
import { invalid } from '../../service/call/fields.js';
import type { Settings } from '../../service/topics/settings.js';

/** Maximum number of configs for one resource in a request. Kafka has about 40 topic configs. */
const CONFIGS_MAX = 200;

/** Kafka's ConfigSource, which identifies the origin of a config value. */
const SOURCE = { TOPIC: 1, DEFAULT: 5 } as const;
/** Kafka's ConfigType. */
const TYPE = { boolean: 1, string: 2, int: 3, long: 5, double: 6, list: 7 } as const;

export interface KafkaConfig {
  readonly name: string;
  readonly value?: string | undefined;
}

/** Converts a list of Kafka configs to values by name. Configs with a null value are omitted. */
export function settingsOf(configs: readonly KafkaConfig[]): Settings {
  checkConfigCount(configs);
  return Object.fromEntries(
    configs.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])),
  );
}

/** @throws BellwetherError INVALID_REQUEST if a request lists too many configs for one resource. */
export function checkConfigCount({ length }: readonly KafkaConfig[]): void {
  if (length > CONFIGS_MAX)
    throw invalid('config.count', `a resource accepts at most ${String(CONFIGS_MAX)} configs per request`);
}

export interface DescribedConfig {
  readonly name: string;
  readonly value: string;
  readonly readOnly: boolean;
  readonly configSource: number;
  readonly isSensitive: boolean;
  readonly synonyms: readonly { name: string; value: string; source: number }[];
  readonly configType: number;
}

/**
 * Returns the new value of a list config after an APPEND or SUBTRACT operation.
 *
 * @throws BellwetherError INVALID_REQUEST if the config is not a list
 */
export function updateListConfig(
  overrides: TopicOverrides,
  { name, value = '' }: KafkaConfig,
  change: 'append' | 'subtract',
): KafkaConfig {
  if (!isKafkaConfigName(name) || KAFKA_TOPIC_CONFIG[name].type !== 'list')
    throw invalid(`config.${name.slice(0, 100)}`, 'is not a list, so APPEND and SUBTRACT are not supported');
  const current = textOverride(overrides, name) ?? KAFKA_TOPIC_CONFIG[name].default;
  if (change === 'append') return { name, value: listItems(`${current},${value}`).join() };
  const removed = new Set(listItems(value));
  const remaining = listItems(current).filter((item) => !removed.has(item));
  return { name, value: remaining.join() };
}

/** Returns a topic's configs in DescribeConfigs format, filtered by `names` if given. */
export function describeTopicConfigs(
  overrides: TopicOverrides,
  names?: readonly string[],
): DescribedConfig[] {
  const configs = KAFKA_CONFIG_NAMES.map((name) =>
    toConfigEntry(name, KAFKA_TOPIC_CONFIG[name], textOverride(overrides, name)),
  );
  const offsetsRetention = toConfigEntry(
    'offsets.retention.ms',
    { type: 'long', default: String(TOPIC_CONFIG.offsets_retention_ms.default) },
    overrides.offsets_retention_ms?.toString(),
  );
  return [...configs, offsetsRetention].filter(({ name }) => names?.includes(name) ?? true);
}

/** Returns the DescribeConfigs entry for a read-only broker config. */
export function readOnly(name: string, value: number | boolean): DescribedConfig {
  const type = typeof value === 'number' ? 'int' : 'boolean';
  return { ...toConfigEntry(name, { type, default: String(value) }, undefined), readOnly: true };
}

function toConfigEntry(
  name: string,
  row: Pick<KafkaConfigRow, 'type' | 'default'>,
  override: string | undefined,
): DescribedConfig {
  const value = override ?? row.default;
  const source = override === undefined ? SOURCE.DEFAULT : SOURCE.TOPIC;
  const synonyms = [{ name, value, source }];
  const configType = TYPE[row.type];
  return { name, value, readOnly: false, configSource: source, isSensitive: false, synonyms, configType };
}
