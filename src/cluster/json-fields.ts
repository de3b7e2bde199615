/** Helpers for inspecting JSON that may have an unknown schema, such as data written by a later release. */

import { decodeUtf8 } from '../records/utf8.js';

export type JsonFields = Readonly<Record<string, unknown>>;

/** Parses UTF-8 bytes as a JSON object. Returns an empty object for any other input. */
export function readJsonFields(bytes: Uint8Array): JsonFields {
  try {
    return fieldsOf(JSON.parse(decodeUtf8(bytes)));
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

/** Returns `value` if it is an object, and otherwise an empty object. */
export function fieldsOf(value: unknown): JsonFields {
  return typeof value === 'object' && value !== null ? (value as JsonFields) : {};
}

/** Returns the numeric `version` field, or undefined if there is none. */
export function versionOf({ version }: JsonFields): number | undefined {
  return typeof version === 'number' ? version : undefined;
}
