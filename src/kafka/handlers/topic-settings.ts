/** Translates between Kafka topic configs and Bellwether topic configs. */

import { choiceOf, TOPIC_CHOICES, type TopicConfigName } from '../../cluster/topic-config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import type { Setting, Settings } from '../../service/topics/settings.js';

/** Kafka's ConfigSource, which identifies the origin of a config value. */
const SOURCE = { TOPIC: 1, DEFAULT: 5 } as const;
/** Kafka's ConfigType. */
const TYPE = { STRING: 2, LONG: 5, DOUBLE: 6, LIST: 7 } as const;

const FOR_EVER = '9223372036854775807';

/**
 * Kafka topic configs that have no effect in Bellwether, with the Kafka defaults that tools expect to see. Other
 * values are accepted and ignored, except for the configs in `FIXED_CONFIGS`, because ignoring those would imply
 * behavior that the broker does not provide.
 */
const WITHOUT_EFFECT: Readonly<Record<string, string>> = {
  'compression.type': 'producer',
  'file.delete.delay.ms': '60000',
  'flush.messages': FOR_EVER,
  'flush.ms': FOR_EVER,
  'index.interval.bytes': '4096',
  'max.compaction.lag.ms': FOR_EVER,
  'message.timestamp.after.max.ms': FOR_EVER,
  'message.timestamp.before.max.ms': FOR_EVER,
  preallocate: 'false',
  'segment.index.bytes': '10485760',
  'segment.jitter.ms': '0',
  'segment.ms': '604800000',
  'unclean.leader.election.enable': 'false',
};
const FIXED = ['unclean.leader.election.enable'];

const PERCENT = 100;

/** Converts between the Kafka string value of a config and the integer that Bellwether stores. */
interface Worded {
  readonly name: TopicConfigName;
  readonly type: number;
  readonly bounds: string;
  textOf(value: number): string;
  /** Parses a Kafka config value. Returns undefined if the value is invalid. */
  valueOf(text: string): number | undefined;
}

/** Converters by Kafka config name. */
const WORDED: Readonly<Record<string, Worded>> = {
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

function choice(name: TopicConfigName, type: number): Worded {
  const words = TOPIC_CHOICES[name] ?? [];
  return {
    name,
    type,
    bounds: `must be one of ${words.join('; ')}`,
    textOf: (value) => words[value] ?? '',
    valueOf: (text) => choiceOf(name, text),
  };
}

export interface KafkaSetting {
  readonly name: string;
  readonly value?: string | undefined;
}

/**
 * Converts Kafka configs to the names and values that the service layer accepts.
 *
 * @throws BellwetherError INVALID_REQUEST if a value is invalid
 */
export function settingsOf(settings: readonly KafkaSetting[]): Settings {
  return Object.fromEntries(
    settings.flatMap(({ name, value }) => {
      const fixed = WITHOUT_EFFECT[name];
      if (fixed !== undefined && FIXED.includes(name) && value !== undefined && value !== fixed) {
        throw invalid(name, `only the value ${fixed} is supported`);
      }
      if (fixed !== undefined || value === undefined) return [];
      const worded = WORDED[name];
      const setting: readonly [string, string | number] =
        worded === undefined ? [name, value] : [worded.name, valueOf(name, worded, value)];
      return [setting];
    }),
  );
}

/** Returns the Bellwether names of the given Kafka configs, omitting configs that have no effect. */
export function namesOf(settings: readonly KafkaSetting[]): string[] {
  const known = settings.filter(({ name }) => WITHOUT_EFFECT[name] === undefined);
  return known.map(({ name }) => WORDED[name]?.name ?? name);
}

function valueOf(name: string, worded: Worded, text: string): number {
  const value = worded.valueOf(text);
  if (value === undefined) throw invalid(name, worded.bounds);
  return value;
}

function invalid(name: string, problem: string): BellwetherError {
  const field = `config.${name}`;
  return new BellwetherError('INVALID_REQUEST', `${field}: ${problem}`, { metadata: { field } });
}

export interface DescribedSetting {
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
export function changedList(
  settings: readonly Setting[],
  { name, value = '' }: KafkaSetting,
  change: 'add' | 'take',
): KafkaSetting {
  const [known] = describeSettings(settings, [name]);
  if (known?.configType !== TYPE.LIST)
    throw invalid(name, 'is not a list, so APPEND and SUBTRACT are not supported');
  const changed = value.split(',').map((word) => word.trim());
  const others = known.value.split(',').filter((word) => !changed.includes(word));
  return { name, value: [...others, ...(change === 'add' ? changed : [])].join() };
}

/** Returns a topic's configs in DescribeConfigs format, filtered by `names` if given. */
export function describeSettings(
  settings: readonly Setting[],
  names: readonly string[] | undefined,
): DescribedSetting[] {
  const own = settings.map(({ name: ownName, value, isSet }) => {
    const [kafkaName, worded] = Object.entries(WORDED).find(([, { name }]) => name === ownName) ?? [];
    const text = worded?.textOf(value) ?? String(value);
    const source = isSet ? SOURCE.TOPIC : SOURCE.DEFAULT;
    return described(kafkaName ?? ownName.replaceAll('_', '.'), text, source, worded?.type ?? TYPE.LONG);
  });
  const others = Object.entries(WITHOUT_EFFECT).map(([name, value]) => readOnly(name, value));
  return [...own, ...others].filter(({ name }) => names?.includes(name) ?? true);
}

/** Returns the DescribeConfigs entry for a read-only config. */
export function readOnly(name: string, value: string): DescribedSetting {
  const type = /^\d+$/.test(value) ? TYPE.LONG : TYPE.STRING;
  return { ...described(name, value, SOURCE.DEFAULT, type), readOnly: true };
}

function described(name: string, value: string, source: number, configType: number): DescribedSetting {
  const synonyms = [{ name, value, source }];
  return { name, value, readOnly: false, configSource: source, isSensitive: false, synonyms, configType };
}
