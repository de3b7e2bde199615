/** Runtime validation of SDK method arguments. JavaScript callers get type errors before a request is sent. */
import { BellwetherError } from '../../errors/bellwether-error.js';
import { checkedOption, isObject, formatValue } from './checked-option.js';
import type { PartitionRef } from '../types/base.js';
import { INT32_MAX } from '../../base/limits.js';

/**
 * Validates a partition reference.
 *
 * @param field Argument name to report in the error metadata.
 * @throws BellwetherError INVALID_REQUEST if `ref` lacks a topic name or a non-negative partition number.
 */
export function checkRef(ref: PartitionRef, field = 'ref'): void {
  if (!isObject(ref))
    throw invalid(field, 'a partition must be an object of the form { topic, partition }', ref);
  checkString('topic', ref.topic);
  checkedOption('partition', ref.partition, 0, INT32_MAX);
}

/** @throws BellwetherError INVALID_REQUEST if `text` is not a non-empty string. */
export function checkString(field: string, text: string): void {
  if (typeof text !== 'string' || text === '')
    throw invalid(field, `${field} must be a non-empty string`, text);
}

/** @throws BellwetherError INVALID_REQUEST if `list` is not an array. */
export function checkList(field: string, list: readonly unknown[]): void {
  const given: unknown = list;
  if (!Array.isArray(given)) throw invalid(field, `${field} must be an array`, given);
}

/** @throws BellwetherError INVALID_REQUEST if `texts` is not an array of non-empty strings. */
export function checkStrings(field: string, texts: readonly string[]): void {
  checkList(field, texts);
  for (const [index, text] of texts.entries()) checkString(`${field}[${index}]`, text);
}

/** @throws BellwetherError INVALID_REQUEST if `value` is not an object. */
export function checkObject(field: string, value: object): void {
  if (!isObject(value)) throw invalid(field, `${field} must be an object`, value);
}

function invalid(field: string, requirement: string, got: unknown): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', `${requirement}, got ${formatValue(got)}`, {
    metadata: { field },
  });
}
