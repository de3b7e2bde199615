/** Runtime validation of SDK options, for JavaScript callers that have no compile-time type checks. */
import { inspect } from 'node:util';
import { BellwetherError } from '../../errors/bellwether-error.js';

/** @throws BellwetherError INVALID_REQUEST if `value` is not an integer from `min` to `max`. */
export function checkedOption(field: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new BellwetherError(
    'INVALID_REQUEST',
    `${field} must be an integer from ${min} to ${max}, got ${formatValue(value)}`,
    { metadata: { field, min: String(min), max: String(max) } },
  );
}

/**
 * @throws BellwetherError INVALID_REQUEST if `value` is not one of `allowed`. The error lists the allowed values.
 */
export function checkedChoice<Choice>(field: string, value: Choice, allowed: readonly Choice[]): Choice {
  if (allowed.includes(value)) return value;
  const list = allowed.map(formatValue).join(', ');
  throw new BellwetherError('INVALID_REQUEST', `${field} must be one of ${list}; got ${formatValue(value)}`, {
    metadata: { field, allowed: list },
  });
}

/**
 * Rejects unknown option names, so that a misspelled option does not silently fall back to its default.
 *
 * @param owner Name of the method or object that takes the options, such as `producer`.
 * @param names All valid option names.
 * @throws BellwetherError INVALID_REQUEST with the list of valid names.
 */
export function checkNames<Options extends object>(
  owner: string,
  options: Options,
  names: Readonly<Record<keyof Options, true>>,
): void {
  if (!isObject(options)) {
    const allowed = Object.keys(names).join(', ');
    const message = `the options for ${owner} must be an object, got ${formatValue(options)}`;
    throw new BellwetherError('INVALID_REQUEST', message, { metadata: { field: 'options', allowed } });
  }
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(names, name));
  if (unknown === undefined) return;
  const allowed = Object.keys(names).join(', ');
  const message = `${owner} has no option ${formatValue(unknown)}; valid options are ${allowed}`;
  throw new BellwetherError('INVALID_REQUEST', message, { metadata: { field: unknown, allowed } });
}

/** Returns whether `value` is an object. Returns false for null, arrays and typed arrays. */
export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  const isList = Array.isArray(value) || ArrayBuffer.isView(value);
  return typeof value === 'object' && value !== null && !isList;
}

/** Maximum number of characters of a value to include in an error message. */
const VALUE_CHARS_MAX = 80;

/** Formats a value for an error message. */
export function formatValue(value: unknown): string {
  return inspect(value, { depth: 1, breakLength: Infinity }).slice(0, VALUE_CHARS_MAX);
}
