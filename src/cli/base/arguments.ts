/**
 * Parsers for command-line values. Each parser throws `InvalidArgumentError` for an invalid value. Commander prints
 * the error with the flag's name.
 */
import { InvalidArgumentError } from 'commander';
import { TOPIC_CONFIG_NAMES } from '../../client/index.js';
import type { OutgoingHeader, TopicConfig, TopicConfigChange } from '../../client/index.js';
import {
  KAFKA_TOPIC_CONFIG,
  kafkaConfigName,
  kafkaConfigProblem,
} from '../../cluster/kafka-topic-configs.js';
import { choiceOf, overrideName, topicConfigName } from '../../cluster/topic-config.js';
import { addressProblem, bootstrapBrokers, isBrokerName } from '../../base/config.js';

/** Returns a parser for an integer from `min` to `max`, both inclusive. */
export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`It must be an integer from ${min} to ${max}.`);
  };
}

/** A position in a partition, specified as a record timestamp. */
export interface TimestampPosition {
  readonly timestampMs: number;
}

/**
 * Parses `@TIME`, where TIME is milliseconds since the Unix epoch, an ISO 8601 time with a time zone, or a date
 * (midnight UTC). Returns undefined if the text does not start with `@`.
 */
export function timestampPosition(text: string): TimestampPosition | undefined {
  if (!text.startsWith('@')) return undefined;
  const time = text.slice(1);
  const isIso = /^\d{4}-\d{2}-\d{2}(T\d{2}:\d{2}(:\d{2}(\.\d{1,9})?)?(Z|[+-]\d{2}:\d{2}))?$/.test(time);
  const timestampMs = /^\d{1,15}$/.test(time) ? Number(time) : isIso ? Date.parse(time) : Number.NaN;
  if (timestampMs >= 0) return { timestampMs };
  throw new InvalidArgumentError(
    '"@" must be followed by milliseconds since the Unix epoch or a time such as 2026-01-31T08:00:00Z.',
  );
}

/** Parses an offset, `earliest`, `latest` or `@TIME`. */
export function offsetOrTimestamp(text: string): number | 'earliest' | 'latest' | TimestampPosition {
  const time = timestampPosition(text);
  if (time !== undefined) return time;
  if (text === 'earliest' || text === 'latest' || /^\d{1,15}$/.test(text)) return offsetOrPosition(text);
  throw new InvalidArgumentError('It must be an offset, "earliest", "latest" or @TIME.');
}

/** Parses an offset, `earliest` or `latest`. */
export function offsetOrPosition(text: string): number | 'earliest' | 'latest' {
  if (text === 'earliest' || text === 'latest') return text;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be an offset, "earliest" or "latest".');
}

/** Parses `HOST:PORT,HOST:PORT,...`. */
export function addresses(text: string): readonly string[] {
  return bootstrapBrokers(text).map((address) => {
    const problem = addressProblem(address);
    if (problem !== undefined) throw new InvalidArgumentError(`${problem}.`);
    return address;
  });
}

/**
 * Parses one `NAME=VALUE` record header and appends it to the previously parsed headers. A name without `=` gets a
 * null value.
 */
export function headers(text: string, before: readonly OutgoingHeader[] = []): readonly OutgoingHeader[] {
  const at = text.indexOf('=');
  const key = at === -1 ? text : text.slice(0, at);
  if (key === '') throw new InvalidArgumentError('It must be of the form NAME=VALUE.');
  return [...before, { key, value: at === -1 ? null : text.slice(at + 1) }];
}

/** A broker ID and the address of the broker's inter-broker listener. */
export interface NamedAddress {
  readonly id: string;
  readonly address: string;
}

/** Parses `ID=HOST:PORT`. */
export function namedAddress(text: string): NamedAddress {
  const [id = '', address = '', ...rest] = text.split('=');
  if (rest.length > 0 || !isBrokerName(id) || addressProblem(address) !== undefined) {
    throw new InvalidArgumentError('It must be of the form ID=HOST:PORT.');
  }
  return { id, address };
}

/** Parses a comma-separated list of distinct broker IDs. */
export function brokerNames(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  const wrong = names.find((name) => !isBrokerName(name));
  if (wrong !== undefined) throw new InvalidArgumentError(`"${wrong}" is not a valid broker ID.`);
  if (new Set(names).size < names.length)
    throw new InvalidArgumentError('It must not contain duplicate broker IDs.');
  return names;
}

/**
 * Parses one `NAME=VALUE` topic config and merges it into the previously parsed configs. The last value for a name
 * wins.
 */
export function configEntries(text: string, before: TopicConfig | undefined): TopicConfig {
  const [, key, value] = /^([^=]+)=([^=]*)$/.exec(text) ?? [];
  if (key === undefined || value === undefined) {
    throw new InvalidArgumentError('It must be of the form NAME=VALUE.');
  }
  const name = configName(key);
  const others = Object.entries(before ?? {}).filter(([other]) => overrideName(other) !== name);
  return { ...Object.fromEntries(others), ...configValue(key, value) };
}

/** Prefers the integer form of a config, which brokers of every release accept. */
function configValue(key: string, text: string): TopicConfig {
  const name = topicConfigName(key);
  if (name !== undefined) {
    const value = /^-?\d+$/.test(text) ? Number(text) : choiceOf(name, text);
    if (Number.isSafeInteger(value)) return Object.fromEntries([[name, value]]) as TopicConfig;
  }
  const kafkaName = kafkaConfigName(key);
  if (kafkaName === undefined) throw new InvalidArgumentError(`The value of ${key} must be an integer.`);
  const problem = kafkaConfigProblem(KAFKA_TOPIC_CONFIG[kafkaName], text);
  if (problem === undefined) return { [kafkaName]: text };
  throw new InvalidArgumentError(`The value of ${name ?? kafkaName} ${problem}.`);
}

type ConfigNames = NonNullable<TopicConfigChange['reset']>;

/** Parses one topic config name and appends it to the previously parsed names. */
export function configNames(text: string, before: ConfigNames = []): ConfigNames {
  return [...before, configName(text)];
}

function configName(text: string): ConfigNames[number] {
  const known = overrideName(text);
  if (known !== undefined) return known;
  throw new InvalidArgumentError(
    `"${text}" is not a topic config. Valid names: ${TOPIC_CONFIG_NAMES.join(', ')}, and Kafka's topic configs.`,
  );
}

/** Parses a non-empty string. */
export function nonEmpty(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError('It must not be empty.');
}

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000 };

/**
 * Returns a parser that converts a duration such as `500ms`, `3s` or `2m` to milliseconds. `minMs` and `maxMs` are
 * inclusive.
 */
export function durationMs(minMs: number, maxMs: number): (text: string) => number {
  return (text) => {
    const [, count = '', unit = ''] = /^(\d{1,9})(ms|s|m)$/.exec(text) ?? [];
    const value = Number(count) * (UNIT_MS[unit] ?? Number.NaN);
    if (value >= minMs && value <= maxMs) return value;
    throw new InvalidArgumentError(
      `It must be a duration such as 3s or 500ms, from ${minMs} ms to ${maxMs} ms.`,
    );
  };
}
