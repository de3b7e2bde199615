/** Validates topic configs in requests, and builds topic config descriptions for responses. */

import {
  KAFKA_TOPIC_CONFIG,
  type KafkaConfigName,
  kafkaConfigName,
  kafkaConfigProblem,
} from '../../cluster/kafka-topic-configs.js';
import {
  effectiveTopicConfig,
  type OverrideName,
  overrideName,
  overridesOfText,
  TOPIC_CHOICES,
  TOPIC_CONFIG,
  TOPIC_CONFIG_NAMES,
  type TopicConfigName,
  topicConfigName,
  topicConfigProblem,
  type TopicOverrides,
} from '../../cluster/topic-config.js';
import { invalid } from '../call/fields.js';

/** Topic config values by name. A number may be given as a string. */
export type Settings = Readonly<Record<string, string | number>>;

export interface Setting {
  readonly name: TopicConfigName;
  readonly value: number;
  /** Whether the topic overrides the default value. */
  readonly isSet: boolean;
  readonly unit: string;
}

/**
 * Parses and validates topic config overrides.
 *
 * @param isKafka Whether the request uses the Kafka protocol, in which enumerated values cannot be numbers.
 * @throws BellwetherError INVALID_REQUEST. The error identifies the invalid config as `FIELD.NAME`.
 */
export function checkedSettings(field: string, settings: Settings, isKafka = false): TopicOverrides {
  let set: TopicOverrides = {};
  for (const [given, value] of Object.entries(settings)) {
    const name = knownName(field, given);
    if (set[name] !== undefined) throw invalid(`${field}.${name}`, 'must not be specified twice');
    set = { ...set, ...parse(`${field}.${name}`, given, String(value).trim(), isKafka) };
  }
  return set;
}

function parse(field: string, given: string, text: string, isKafka: boolean): TopicOverrides {
  const name = topicConfigName(given);
  const kafkaName = kafkaConfigName(given);
  let problem: string | undefined;
  if (kafkaName !== undefined) {
    problem = kafkaConfigProblem(KAFKA_TOPIC_CONFIG[kafkaName], text);
    if (problem === undefined) return overridesOfText(kafkaName, text);
  }
  if (name !== undefined && !(isKafka && name in TOPIC_CHOICES)) {
    const number = /^-?\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
    const integerProblem = topicConfigProblem(name, number);
    if (integerProblem === undefined) return { [name]: number };
    problem ??= integerProblem;
  }
  throw invalid(field, problem ?? 'is invalid', text);
}

/**
 * Validates the names of the topic configs to reset. A config that is reset must not also appear in `set`.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
export function checkedNames(field: string, names: readonly string[], set: TopicOverrides): OverrideName[] {
  return [...new Set(names)].map((text) => {
    const name = knownName(field, text);
    if (set[name] === undefined) return name;
    throw invalid(`${field}.${name}`, 'must not be both set and reset in the same request');
  });
}

function knownName(field: string, text: string): OverrideName {
  const name = overrideName(text);
  if (name !== undefined) return name;
  throw invalid(
    `${field}.${text.slice(0, 100)}`,
    `unknown topic config; expected a Kafka topic config or one of ${TOPIC_CONFIG_NAMES.join(', ')}`,
  );
}

/**
 * Checks the constraint between the two compaction lags.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
export function checkCompactionLags(field: string, overrides: TopicOverrides): void {
  const { min_compaction_lag_ms: min, max_compaction_lag_ms: max } = effectiveTopicConfig(overrides);
  if (min <= max) return;
  const name: KafkaConfigName = 'max.compaction.lag.ms';
  throw invalid(`${field}.${name}`, `must not be less than min.compaction.lag.ms (${String(min)})`, max);
}

/** Returns every integer topic config with its effective value, in a fixed order. */
export function describeSettings(overrides: TopicOverrides): Setting[] {
  return TOPIC_CONFIG_NAMES.map((name) => {
    const set = overrides[name];
    const { default: standard, unit } = TOPIC_CONFIG[name];
    return { name, value: set ?? standard, isSet: set !== undefined, unit };
  });
}
