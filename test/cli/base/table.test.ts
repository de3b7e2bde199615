import { expect, it } from 'vitest';
import { drawn } from '../../../src/cli/base/table.js';

const HEAD = ['topic', 'partition', 'leader', 'term', 'replicas', 'in_sync_replicas', 'offline_replicas'];
const ROWS = [['orders', '0', 'n1', '1', 'n1,n2,n3', 'n1,n2,n3', '']];

function widthOf(table: string): number {
  return Math.max(...table.split('\n').map(({ length }) => length));
}

it('fits into the terminal: first with further lines in its cells, then as a block for each row', () => {
  expect(widthOf(drawn(HEAD, ROWS, 200))).toBe(87);
  const narrow = drawn(HEAD, ROWS);
  expect(widthOf(narrow)).toBeLessThanOrEqual(80);
  expect(narrow).toContain('│ in_sync_ │');
  expect(drawn(HEAD, ROWS, 40)).toContain('\nleader            n1\n');
});

it('cuts no word in two', () => {
  const table = drawn(['when', 'cause'], [['2026-12-21T03:37:28.973Z', 'heartbeat missed']], 32);
  expect(table).toContain('│ 2026-12-21T   │ heartbeat │');
  expect(table).toContain('│ 03:37:28.973Z │ missed    │');
});
