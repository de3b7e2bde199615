/**
 * Extracts the exact source text of a JSON property. This preserves numbers that would lose precision as JavaScript
 * numbers. The input must be valid JSON. The scanner is not recursive, so deep nesting cannot overflow the stack.
 */
import { invariant } from '../base/invariant.js';

interface Span {
  /** Index of the first character of the value. */
  readonly start: number;
  /** End index of the value (exclusive). */
  readonly end: number;
}

/**
 * Returns the source text of the JSON property at `path`, such as `['body', 'value']`. Returns undefined if the
 * property does not exist.
 */
export function memberSource(text: string, path: readonly string[]): string | undefined {
  let span: Span = { start: skipSpace(text, 0), end: text.length };
  for (const name of path) {
    const member = lastMember(text, span.start, name);
    if (member === undefined) return undefined;
    span = member;
  }
  return text.slice(span.start, span.end);
}

/** Returns the end index (exclusive) of the string literal that starts at `start`. */
export function stringEnd(text: string, start: number): number {
  for (let index = start + 1; index < text.length; index++) {
    if (text[index] === '"') return index + 1;
    if (text[index] === '\\') index++;
  }
  return unfinished();
}

/** Returns the end index (exclusive) of the number, boolean or null literal that starts at `start`. */
export function literalEnd(text: string, start: number): number {
  let index = start;
  while (index < text.length && !endsLiteral(text[index])) index++;
  return index;
}

/** Returns whether `character` is one of the four JSON whitespace characters. */
export function isJsonSpace(character: string | undefined): boolean {
  return character === ' ' || character === '\t' || character === '\n' || character === '\r';
}

/** Finds the value of an object member. If the name is duplicated, returns the last value, like `JSON.parse`. */
function lastMember(text: string, objectStart: number, name: string): Span | undefined {
  if (text[objectStart] !== '{') return undefined;
  let found: Span | undefined;
  let index = skipSpace(text, objectStart + 1);
  while (text[index] === '"') {
    const nameEnd = stringEnd(text, index);
    const start = skipSpace(text, skipSpace(text, nameEnd) + 1);
    const end = valueEnd(text, start);
    if (JSON.parse(text.slice(index, nameEnd)) === name) found = { start, end };
    index = skipSpace(text, end);
    if (text[index] === ',') index = skipSpace(text, index + 1);
  }
  return found;
}

function valueEnd(text: string, start: number): number {
  const first = text[start];
  if (first === '"') return stringEnd(text, start);
  if (first !== '{' && first !== '[') return literalEnd(text, start);
  let depth = 0;
  let index = start;
  while (index < text.length) {
    const character = text[index];
    if (character === '{' || character === '[') depth++;
    if (character === '}' || character === ']') depth--;
    index = character === '"' ? stringEnd(text, index) : index + 1;
    if (depth === 0) return index;
  }
  return unfinished();
}

function skipSpace(text: string, start: number): number {
  let index = start;
  while (isJsonSpace(text[index])) index++;
  return index;
}

function endsLiteral(character: string | undefined): boolean {
  return character === ',' || character === ']' || character === '}' || isJsonSpace(character);
}

function unfinished(): never {
  invariant(false, 'the scanned text must be valid JSON');
}
