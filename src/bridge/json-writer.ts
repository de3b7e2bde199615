/**
 * Serializes replies as JSON with the separators ", " and ": ", and preserves property order.
 *
 * The format matches Python's `json.dumps` with `ensure_ascii=False`. Non-ASCII characters are written unescaped
 * for readability, which does not change the parsed value. Lone surrogates are escaped because UTF-8 cannot encode
 * them. Control characters are escaped so that each message stays on one line.
 */
import { invariant } from '../base/invariant.js';
import { isJsonSpace, literalEnd, stringEnd } from './json-source.js';

/** Valid JSON text that is written verbatim, except that whitespace between tokens is normalized. */
export class RawJson {
  readonly source: string;

  constructor(source: string) {
    this.source = source;
  }
}

/**
 * A serializable value. Use a Map for an object with user-supplied keys, because a Map preserves insertion order
 * even for numeric keys.
 */
export type Json =
  | null
  | boolean
  | number
  | string
  | RawJson
  | readonly Json[]
  | ReadonlyMap<string, Json>
  | JsonObject;

/** An object with fixed keys. The keys must not be numeric, because JavaScript reorders numeric keys. */
export interface JsonObject {
  readonly [name: string]: Json;
}

/** Serializes `value` without a trailing newline. Numbers must be finite. */
export function writeJson(value: Json): string {
  if (value === null || typeof value === 'boolean') return String(value);
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'number') return writeNumber(value);
  if (value instanceof RawJson) return normalizeWhitespace(value.source);
  if (isArray(value)) return `[${value.map(writeJson).join(', ')}]`;
  const members = isMap(value) ? [...value] : Object.entries(value);
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}: ${writeJson(member)}`).join(', ')}}`;
}

function writeNumber(value: number): string {
  invariant(Number.isFinite(value), 'JSON numbers must be finite', { value: String(value) });
  return JSON.stringify(value);
}

/** Type guard needed because `Array.isArray` does not narrow read-only arrays. */
function isArray(value: Json): value is readonly Json[] {
  return Array.isArray(value);
}

/** Type guard needed because `instanceof Map` loses the key and value types. */
function isMap(value: Json): value is ReadonlyMap<string, Json> {
  return value instanceof Map;
}

/** Normalizes the whitespace of valid JSON text without changing its tokens. */
function normalizeWhitespace(source: string): string {
  const tokens: string[] = [];
  let index = 0;
  while (index < source.length) {
    const end = tokenEnd(source, index);
    if (!isJsonSpace(source[index])) tokens.push(spaced(source.slice(index, end)));
    index = end;
  }
  return tokens.join('');
}

function tokenEnd(source: string, start: number): number {
  const first = source[start];
  if (first === '"') return stringEnd(source, start);
  return isPunctuation(first) || isJsonSpace(first) ? start + 1 : literalEnd(source, start);
}

function spaced(token: string): string {
  return token === ',' || token === ':' ? `${token} ` : token;
}

function isPunctuation(character: string | undefined): boolean {
  return character !== undefined && '{}[],:'.includes(character);
}
