import { expect, it } from 'vitest';
import { renderTable } from '../../../src/cli/base/table.js';

const HEAD = ['topic', 'partition', 'leader', 'term', 'replicas', 'in_sync_replicas', 'offline_replicas'];
const ROWS = [['orders', '0', 'n1', '1', 'n1,n2,n3', 'n1,n2,n3', '']];

function widthOf(table: string): number {
  return Math.max(...table.split('\n').map(({ length }) => length));
}

it('fits into the terminal: first with further lines in its cells, then as a block for each row', () => {
  expect(widthOf(renderTable(HEAD, ROWS, 200))).toBe(87);
  const narrow = renderTable(HEAD, ROWS);
  expect(widthOf(narrow)).toBeLessThanOrEqual(80);
  expect(narrow).toContain('│ in_sync_ │');
  expect(renderTable(HEAD, ROWS, 40)).toContain('\nleader            n1\n');
});

it('cuts no word in two', () => {
  const table = renderTable(['when', 'cause'], [['2026-12-21T03:37:28.973Z', 'heartbeat missed']], 32);
  expect(table).toContain('│ 2026-12-21T   │ heartbeat │');
  expect(table).toContain('│ 03:37:28.973Z │ missed    │');
});
