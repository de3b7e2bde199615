import { expect, it } from 'vitest';
import {
  ago,
  clockTime,
  count,
  pluralize,
  duration,
  isoTime,
  joinList,
  capitalize,
  size,
} from '../../console/base/format.js';

it.each([
  [0, '0 ms'],
  [0.44, '0.4 ms'],
  [9.94, '9.9 ms'],
  [9.96, '10 ms'],
  [999.4, '999 ms'],
  [999.6, '1.0 s'],
  [12_345, '12 s'],
  [150_000, '3 min'],
  [7_200_000, '2 h'],
  [604_800_000, '7 days'],
])('%f ms is "%s"', (ms, text) => {
  expect(duration(ms)).toBe(text);
});

it.each([
  [0, '0 B'],
  [1_023, '1,023 B'],
  [1_536, '1.5 KiB'],
  [157_286_400, '150 MiB'],
  [2 ** 50, '1,024 TiB'],
])('%i bytes are "%s"', (bytes, text) => {
  expect(size(bytes)).toBe(text);
});

it('counts', () => {
  expect([7, 999, 10_000, -1_234_567, 1234.5678].map(count)).toEqual([
    '7',
    '999',
    '10,000',
    '-1,234,567',
    '1,234.5678',
  ]);
  expect(pluralize(1, 'partition')).toBe('1 partition');
  expect(pluralize(0, 'partition')).toBe('0 partitions');
});

it('lists names, and begins sentences', () => {
  expect([[], ['n1'], ['n1', 'n2'], ['n1', 'n2', 'n3']].map(joinList)).toEqual([
    '',
    'n1',
    'n1 and n2',
    'n1, n2 and n3',
  ]);
  expect(capitalize('the disk')).toBe('The disk');
  expect(capitalize('n1 fell silent', ['n2', 'n1'])).toBe('n1 fell silent');
});

it('tells times', () => {
  expect(ago(1_000, 1_500)).toBe('just now');
  expect(ago(1_000, 13_000)).toBe('12 s ago');
  expect(clockTime(new Date(2026, 0, 2, 3, 4, 5, 6).getTime())).toBe('03:04:05.006');
  expect(isoTime('2026-01-31T08:00:00.000Z')).toBe('2026-01-31T08:00:00.000Z');
  expect(isoTime('')).toBe('');
});
