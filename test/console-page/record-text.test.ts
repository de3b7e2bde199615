import { describe, expect, it } from 'vitest';
import type { FetchedRecord } from '../../console/api/call.js';
import {
  byTime,
  isText,
  matchesFilter,
  prettyPrint,
  readCommand,
  sendCommand,
  viewCommand,
} from '../../console/topics/record-text.js';

function record(given: Partial<FetchedRecord>): FetchedRecord {
  return { offset: 7, timestampMs: 1, key: { text: 'k' }, value: { text: 'tea' }, headers: [], ...given };
}

function sent(given: Partial<FetchedRecord>): string | undefined {
  return sendCommand({ topic: 'orders', partition: 2, record: record(given) });
}

describe('a search', () => {
  const found = record({
    key: { text: 'Customer-1' },
    value: { text: 'green TEA' },
    headers: [{ key: 'trace', value: { text: 'abc' } }],
  });

  it.each([
    [{ key: '', text: '' }, true],
    [{ key: 'customer', text: '' }, true],
    [{ key: 'customer', text: 'tea' }, true],
    [{ key: '', text: 'ABC' }, true],
    [{ key: 'tea', text: '' }, false],
    [{ key: 'customer', text: 'coffee' }, false],
    // A text, not a pattern.
    [{ key: 'c.*', text: '' }, false],
  ])('for %j finds it: %s', (wanted, isFound) => {
    expect(matchesFilter(found, wanted)).toBe(isFound);
  });

  it('finds bytes by their digits, and nothing in null', () => {
    expect(matchesFilter(record({ value: { hex: 'ff00' } }), { key: '', text: 'FF0' })).toBe(true);
    expect(matchesFilter(record({ value: null }), { key: '', text: 'null' })).toBe(false);
  });
});

describe('JSON', () => {
  it('has a line for each part', () => {
    expect(prettyPrint('{"a":[1,"b c"]}')).toBe('{\n  "a": [\n    1,\n    "b c"\n  ]\n}');
  });

  it.each(['{"id":12345678901234567890}', '{"a":1,"a":2}', '{"a":1.0}', '{broken', '12', 'text'])(
    'that would not be the same stays as it is: %s',
    (text) => {
      expect(prettyPrint(text)).toBe(text);
    },
  );
});

it('records of all partitions are in the order of time, and those of one in their own', () => {
  const at = (partition: number, offset: number, timestampMs: number) => ({
    topic: 'orders',
    partition,
    record: record({ offset, timestampMs }),
  });
  const records = [at(0, 1, 5), at(0, 0, 50), at(1, 0, 20), at(1, 1, 60)];
  const order = byTime(records).map(({ partition, record: { offset } }) => [partition, offset]);
  // The clock of the producer of 0/1 was behind.
  expect(order).toEqual([
    [1, 0],
    [0, 0],
    [0, 1],
    [1, 1],
  ]);
});

describe('commands', () => {
  it('read the record', () => {
    expect(readCommand({ topic: 'orders', partition: 2, record: record({}) })).toBe(
      'bellwether fetch orders 2 --offset 7 --count 1',
    );
  });

  it.each([
    [{}, String.raw`printf 'k\011tea\012' | bellwether produce orders --partition 2 --key-delimiter '\t'`],
    [{ key: null }, String.raw`printf 'tea\012' | bellwether produce orders --partition 2`],
    [
      { key: { text: 'a\tb' } },
      String.raw`printf 'a\011b|tea\012' | bellwether produce orders --partition 2 --key-delimiter '|'`,
    ],
    [
      { value: null },
      String.raw`printf 'k\011\012' | bellwether produce orders --partition 2 --null-empty --key-delimiter '\t'`,
    ],
    [
      { key: null, headers: [{ key: 'a', value: { text: "it's" } }] },
      String.raw`printf 'tea\012' | bellwether produce orders --partition 2 --header 'a=it'\''s'`,
    ],
  ])('send %j again', (given, command) => {
    expect(sent(given)).toBe(command);
  });

  it.each([
    { value: { text: 'two\nlines' } },
    { value: { text: 'a\r' } },
    { value: { text: 'nul\0' } },
    { value: { hex: 'ff' } },
    { value: { text: 'beginning', bytes: 100_000 } },
    { key: { text: '' }, value: null },
    { key: { text: '\t|\u001f' } },
    { key: { text: '\ufeffk' } },
    { headers: [{ key: 'a', value: null }] },
    { headers: [{ key: 'a=b', value: { text: 'c' } }] },
  ])('do not send %j, which would arrive as something else', (given) => {
    expect(sent(given)).toBeUndefined();
  });

  it.each([
    ['', 'newest', '', 'bellwether consume orders --offset -50 --exit'],
    ['3', 'new', '', 'bellwether consume orders --partition 3 --offset end'],
    ['3', 'offset', '17', 'bellwether consume orders --partition 3 --offset 17 --exit'],
    [
      '',
      'time',
      '2026-01-31T08:00:00Z',
      'bellwether consume orders --offset @2026-01-31T08:00:00.000Z --exit',
    ],
  ] as const)('read what the view shows: partition "%s", %s %s', (partition, from, at, command) => {
    expect(viewCommand('orders', partition, from, at)).toBe(command);
  });
});

it('only what can be typed is edited', () => {
  expect(isText(record({ headers: [{ key: 'a', value: null }] }))).toBe(true);
  expect(isText(record({ value: { hex: 'ff' } }))).toBe(false);
  expect(isText(record({ key: { text: 'x', bytes: 70_000 } }))).toBe(false);
});
