/** Validates topic configs in requests, and builds topic config descriptions for responses. */

import {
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
 * @throws BellwetherError INVALID_REQUEST. The error identifies the invalid config as `FIELD.NAME`.
 */
export function checkedSettings(field: string, settings: Settings): TopicOverrides {
  const set: Partial<Record<TopicConfigName, number>> = {};
  for (const [text, value] of Object.entries(settings)) {
    const name = knownName(field, text);
    const number = typeof value === 'number' || /^-?\d{1,16}$/.test(value) ? Number(value) : Number.NaN;
    const problem = topicConfigProblem(name, number);
    if (problem !== undefined) throw invalid(`${field}.${name}`, problem, value);
    if (set[name] !== undefined) throw invalid(`${field}.${name}`, 'must not be specified twice');
    set[name] = number;
  }
  return set;
}

/**
 * Validates the names of the topic configs to reset. A config that is reset must not also appear in `set`.
 *
 * @throws BellwetherError INVALID_REQUEST
 */
export function checkedNames(
  field: string,
  names: readonly string[],
  set: TopicOverrides,
): readonly TopicConfigName[] {
  return names.map((text) => {
    const name = knownName(field, text);
    if (set[name] === undefined) return name;
    throw invalid(`${field}.${name}`, 'must not be both set and reset in the same request');
  });
}

function knownName(field: string, text: string): TopicConfigName {
  const name = topicConfigName(text);
  if (name !== undefined) return name;
  throw invalid(
    `${field}.${text.slice(0, 100)}`,
    `unknown topic config; expected one of ${TOPIC_CONFIG_NAMES.join(', ')}`,
  );
}

/** Returns every topic config with its effective value, in a fixed order. */
export function describeSettings(overrides: TopicOverrides): Setting[] {
  return TOPIC_CONFIG_NAMES.map((name) => {
    const set = overrides[name];
    const { default: standard, unit } = TOPIC_CONFIG[name];
    return { name, value: set ?? standard, isSet: set !== undefined, unit };
  });
}
