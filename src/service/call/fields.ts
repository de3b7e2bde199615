/** Checks of what a request says: each refuses with INVALID_REQUEST and names the field as the protocol does. */

import { topicNameProblem } from '../../cluster/topic-name.js';
import { addressProblem, isBrokerName, splitAddress } from '../../base/config.js';
import { BellwetherError } from '../../errors/bellwether-error.js';
import { INT32_MAX, NAME_CHARACTERS_MAX } from '../../base/limits.js';
import type { PartitionRef } from './operation.js';

export function invalid(field: string, problem: string, value?: string | number): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', `${field}: ${problem}`, {
    metadata: { field, ...(value === undefined ? {} : { value: String(value).slice(0, 100) }) },
  });
}

export function checkTopicName(name: string): void {
  const problem = topicNameProblem(name);
  if (problem !== undefined) throw invalid('topic', problem, name);
}

export function checkPartitionRef({ topic, partition }: PartitionRef): void {
  checkTopicName(topic);
  checkInt('partition', partition, 0, INT32_MAX);
}

/** An integer in [min, max]. Undefined, where it may be left out, is right. */
export function checkInt(field: string, value: number | undefined, min: number, max: number): void {
  if (value === undefined || (Number.isInteger(value) && value >= min && value <= max)) return;
  throw invalid(field, `must be an integer from ${String(min)} to ${String(max)}`, value);
}

/** An offset, or a time in milliseconds since the Unix epoch: an integer from 0. */
export function checkOffset(field: string, value: number | undefined): void {
  if (value === undefined || (Number.isSafeInteger(value) && value >= 0)) return;
  throw invalid(field, 'must be an integer from 0', value);
}

/** The name of a broker or a consumer group that should be there. */
export function checkName(field: string, value: string | undefined): void {
  if (value === '') throw invalid(field, 'must not be empty');
  if (value === undefined || value.length <= NAME_CHARACTERS_MAX) return;
  throw invalid(field, `must have at most ${String(NAME_CHARACTERS_MAX)} characters`);
}

/** The name of a broker that may not be there yet. */
export function checkBrokerName(field: string, value: string): void {
  if (isBrokerName(value)) return;
  throw invalid(field, 'must have 1 to 64 characters a-z, A-Z, 0-9, ".", "_" or "-"', value);
}

/** HOST:PORT with a port that others can connect to. */
export function checkAddress(field: string, value: string): void {
  const problem = addressProblem(value);
  if (problem !== undefined) throw invalid(field, problem, value);
  if (splitAddress(value).port === 0) {
    throw invalid(field, 'must have the port that the broker listens on', value);
  }
}

/** A list without a name that stands in it twice. */
export function checkDistinct(field: string, value: readonly string[]): void {
  const twice = value.find((each, i) => value.indexOf(each) !== i);
  if (twice !== undefined) throw invalid(field, 'must not name a broker twice', twice);
}

/** A list of `min` to `max` elements. */
export function checkCount(field: string, value: readonly unknown[], min: number, max: number): void {
  if (value.length >= min && value.length <= max) return;
  throw invalid(field, `must have ${String(min)} to ${String(max)} elements`, value.length);
}
