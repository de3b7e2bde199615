/** Translates between Kafka topic configs and Bellwether topic configs. */

import { choiceOf, TOPIC_CHOICES, type TopicConfigName } from '../../cluster/topic-config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Setting, Settings } from '../../service/topics/settings.js';

/** Maximum number of configs for one topic in a request. Kafka has about 40 topic configs. */
const CONFIGS_MAX = 200;

/** Kafka's ConfigSource, which identifies the origin of a config value. */
const SOURCE = { TOPIC: 1, DEFAULT: 5 } as const;
/** Kafka's ConfigType. */
const TYPE = { STRING: 2, LONG: 5, DOUBLE: 6, LIST: 7 } as const;

const INT64_MAX = '9223372036854775807';

/**
 * Kafka topic configs that have no effect in Bellwether. The values are the Kafka defaults, which tools expect to
 * see. Setting a different value succeeds but is ignored. The configs in `FIXED_CONFIGS` reject a different value,
 * because accepting it would imply a feature that the broker lacks.
 */
const IGNORED_CONFIGS: Readonly<Record<string, string>> = {
  'compression.type': 'producer',
  'file.delete.delay.ms': '60000',
  'flush.messages': INT64_MAX,
  'flush.ms': INT64_MAX,
  'index.interval.bytes': '4096',
  'max.compaction.lag.ms': INT64_MAX,
  'message.timestamp.after.max.ms': INT64_MAX,
  'message.timestamp.before.max.ms': INT64_MAX,
  preallocate: 'false',
  'segment.index.bytes': '10485760',
  'segment.jitter.ms': '0',
  'segment.ms': '604800000',
  'unclean.leader.election.enable': 'false',
};
const FIXED_CONFIGS = ['unclean.leader.election.enable'];

const PERCENT = 100;

/** Converts between the Kafka string value of a config and the integer that Bellwether stores. */
interface ConfigConverter {
  readonly name: TopicConfigName;
  readonly type: number;
  readonly bounds: string;
  textOf(value: number): string;
  /** Parses a Kafka config value. Returns undefined if the value is invalid. */
  valueOf(text: string): number | undefined;
}

/** Converters by Kafka config name. */
const CONVERTERS: Readonly<Record<string, ConfigConverter>> = {
  'cleanup.policy': choice('cleanup_policy', TYPE.LIST),
  'message.timestamp.type': choice('message_timestamp_type', TYPE.STRING),
  'min.cleanable.dirty.ratio': {
    name: 'min_cleanable_dirty_percent',
    type: TYPE.DOUBLE,
    bounds: 'must be between 0 and 1',
    textOf: (value) => String(value / PERCENT),
    valueOf: (text) => {
      const ratio = text.trim() === '' ? Number.NaN : Number(text);
      return ratio >= 0 && ratio <= 1 ? Math.round(ratio * PERCENT) : undefined;
    },
  },
};

function choice(name: TopicConfigName, type: number): ConfigConverter {
  const words = TOPIC_CHOICES[name] ?? [];
  return {
    name,
    type,
    bounds: `must be one of ${words.join('; ')}`,
    textOf: (value) => words[value] ?? '',
    valueOf: (text) => choiceOf(name, text),
  };
}

export interface KafkaConfig {
  readonly name: string;
  readonly value?: string | undefined;
}

/**
 * Converts Kafka configs to the names and values that the service layer accepts.
 *
 * @throws BellwetherError INVALID_REQUEST if a value is invalid
 */
export function settingsOf(settings: readonly KafkaConfig[]): Settings {
  checkConfigCount(settings);
  return Object.fromEntries(
    settings.flatMap(({ name, value }) => {
      const fixed = IGNORED_CONFIGS[name];
      if (fixed !== undefined && FIXED_CONFIGS.includes(name) && value !== undefined && value !== fixed) {
        throw invalid(name, `only the value ${fixed} is supported`);
      }
      if (fixed !== undefined || value === undefined) return [];
      const converter = CONVERTERS[name];
      const setting: readonly [string, string | number] =
        converter === undefined ? [name, value] : [converter.name, valueOf(name, converter, value)];
      return [setting];
    }),
  );
}

/** @throws BellwetherError INVALID_REQUEST if a request lists too many configs for one topic. */
export function checkConfigCount({ length }: readonly KafkaConfig[]): void {
  if (length > CONFIGS_MAX)
    throw invalid('count', `a topic accepts at most ${String(CONFIGS_MAX)} configs per request`);
}

/** Returns the Bellwether names of the given Kafka configs, omitting configs that have no effect. */
export function namesOf(settings: readonly KafkaConfig[]): string[] {
  const known = settings.filter(({ name }) => IGNORED_CONFIGS[name] === undefined);
  return known.map(({ name }) => CONVERTERS[name]?.name ?? name);
}

function valueOf(name: string, converter: ConfigConverter, text: string): number {
  const value = converter.valueOf(text);
  if (value === undefined) throw invalid(name, converter.bounds);
  return value;
}

function invalid(name: string, problem: string): BellwetherError {
  const field = `config.${name}`;
  return new BellwetherError('INVALID_REQUEST', `${field}: ${problem}`, { metadata: { field } });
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
  settings: readonly Setting[],
  { name, value = '' }: KafkaConfig,
  change: 'add' | 'take',
): KafkaConfig {
  const [known] = describeTopicConfigs(settings, [name]);
  if (known?.configType !== TYPE.LIST)
    throw invalid(name, 'is not a list, so APPEND and SUBTRACT are not supported');
  const changed = value.split(',').map((word) => word.trim());
  const others = known.value.split(',').filter((word) => !changed.includes(word));
  return { name, value: [...others, ...(change === 'add' ? changed : [])].join() };
}

/** Returns a topic's configs in DescribeConfigs format, filtered by `names` if given. */
export function describeTopicConfigs(
  settings: readonly Setting[],
  names: readonly string[] | undefined,
): DescribedConfig[] {
  const own = settings.map(({ name: ownName, value, isSet }) => {
    const [kafkaName, converter] = Object.entries(CONVERTERS).find(([, { name }]) => name === ownName) ?? [];
    const text = converter?.textOf(value) ?? String(value);
    const source = isSet ? SOURCE.TOPIC : SOURCE.DEFAULT;
    return toConfigEntry(
      kafkaName ?? ownName.replaceAll('_', '.'),
      text,
      source,
      converter?.type ?? TYPE.LONG,
    );
  });
  const others = Object.entries(IGNORED_CONFIGS).map(([name, value]) => readOnly(name, value));
  return [...own, ...others].filter(({ name }) => names?.includes(name) ?? true);
}

/** Returns the DescribeConfigs entry for a read-only config. */
export function readOnly(name: string, value: string): DescribedConfig {
  const type = /^\d+$/.test(value) ? TYPE.LONG : TYPE.STRING;
  return { ...toConfigEntry(name, value, SOURCE.DEFAULT, type), readOnly: true };
}

function toConfigEntry(name: string, value: string, source: number, configType: number): DescribedConfig {
  const synonyms = [{ name, value, source }];
  return { name, value, readOnly: false, configSource: source, isSensitive: false, synonyms, configType };
}
