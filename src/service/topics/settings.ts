/** The settings of a topic as requests write them: checked on the way in, described on the way out. */

import {
  TOPIC_CONFIG,
  TOPIC_CONFIG_NAMES,
  type TopicConfigName,
  topicConfigName,
  topicConfigProblem,
  type TopicOverrides,
} from '../../cluster/topic-config.js';
import { invalid } from '../call/fields.js';

/** Values by name; a number may be written as text. */
export type Settings = Readonly<Record<string, string | number>>;

export interface Setting {
  readonly name: TopicConfigName;
  readonly value: number;
  /** False for a default. */
  readonly isSet: boolean;
  readonly unit: string;
}

/** @throws BellwetherError INVALID_REQUEST that names the entry as `FIELD.NAME` */
export function checkedSettings(field: string, settings: Settings): TopicOverrides {
  const set: Partial<Record<TopicConfigName, number>> = {};
  for (const [text, value] of Object.entries(settings)) {
    const name = knownName(field, text);
    const number = typeof value === 'number' || /^-?\d{1,16}$/.test(value) ? Number(value) : Number.NaN;
    const problem = topicConfigProblem(name, number);
    if (problem !== undefined) throw invalid(`${field}.${name}`, problem, value);
    if (set[name] !== undefined) throw invalid(`${field}.${name}`, 'must not be named twice');
    set[name] = number;
  }
  return set;
}

/** Names of settings, none of which is set in the same request. @throws BellwetherError INVALID_REQUEST */
export function checkedNames(
  field: string,
  names: readonly string[],
  set: TopicOverrides,
): readonly TopicConfigName[] {
  return names.map((text) => {
    const name = knownName(field, text);
    if (set[name] === undefined) return name;
    throw invalid(`${field}.${name}`, 'must not be set and reset at once');
  });
}

function knownName(field: string, text: string): TopicConfigName {
  const name = topicConfigName(text);
  if (name !== undefined) return name;
  throw invalid(`${field}.${text.slice(0, 100)}`, `is none of ${TOPIC_CONFIG_NAMES.join(', ')}`);
}

/** All settings, in a fixed order. */
export function describeSettings(overrides: TopicOverrides): Setting[] {
  return TOPIC_CONFIG_NAMES.map((name) => {
    const set = overrides[name];
    const { default: standard, unit } = TOPIC_CONFIG[name];
    return { name, value: set ?? standard, isSet: set !== undefined, unit };
  });
}
