/** Parses the JSON body of a console request. The limits keep `JSON.parse` from blocking the event loop. */

import { BellwetherError } from '../errors/bellwether-error.js';

/** Maximum nesting depth of arrays and objects. */
export const JSON_DEPTH_MAX = 32;
/** Maximum total number of array elements and object members. */
export const JSON_VALUES_MAX = 20_000;

const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;
/** Setting this bit maps "[" to "{" and "]" to "}". */
const BRACE_BIT = 0x20;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/**
 * Returns the parsed value, or undefined if the body is not valid JSON.
 *
 * @throws BellwetherError INVALID_REQUEST if the body is nested too deeply or has too many values.
 */
export function parseJsonBody(body: Buffer): unknown {
  checkStructure(body);
  try {
    return JSON.parse(body.toString());
  } catch {
    return undefined;
  }
}

function checkStructure(body: Buffer): void {
  let depth = 0;
  let values = 0;
  let isInString = false;
  for (let at = 0; at < body.length; at++) {
    const byte = body[at] ?? 0;
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += byte === BACKSLASH ? 1 : 0;
    else if ((byte | BRACE_BIT) === CLOSING_BRACE) depth -= 1;
    else if (byte === COMMA || (byte | BRACE_BIT) === OPENING_BRACE) {
      if (byte !== COMMA) depth += 1;
      values += 1;
      if (depth > JSON_DEPTH_MAX)
        throw tooComplex(`is nested more than ${String(JSON_DEPTH_MAX)} levels deep`);
      if (values > JSON_VALUES_MAX) throw tooComplex(`has more than ${String(JSON_VALUES_MAX)} JSON values`);
    }
  }
}

function tooComplex(problem: string): BellwetherError {
  return new BellwetherError('INVALID_REQUEST', `the request body ${problem}: send less data per request`);
}
