import { expect, it } from 'vitest';
import { JSON_DEPTH_MAX, JSON_VALUES_MAX, parseJsonBody } from '../../src/console/json-body.js';

const parse = (text: string): unknown => parseJsonBody(Buffer.from(text));
const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);

it('limits the nesting depth and the number of values', () => {
  expect(parse(nested(JSON_DEPTH_MAX))).toBeDefined();
  expect(() => parse(nested(JSON_DEPTH_MAX + 1))).toThrow('levels deep');
  expect(() => parse(`[${'0,'.repeat(JSON_VALUES_MAX)}0]`)).toThrow('JSON values');
});

it('ignores brackets, commas and escaped quotes in strings', () => {
  const value = ['\\', `"${'[{,'.repeat(JSON_VALUES_MAX)}`];
  expect(parse(JSON.stringify(value))).toEqual(value);
  expect(parse('[')).toBeUndefined();
});
