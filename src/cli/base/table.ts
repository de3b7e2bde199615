/** Renders tables that fit the terminal width. */
import Table from 'cli-table3';

/** Width to assume if the terminal does not report one. */
export const COLUMNS_DEFAULT = 80;

/** Width overhead of each column, in characters: one border and two spaces of padding. */
const CELL_OVERHEAD = 3;

/**
 * Renders a table with borders. If the table is too wide, long cells are wrapped. If the table still does not fit,
 * each row is printed vertically, with one line per column.
 */
export function renderTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  columns = COLUMNS_DEFAULT,
): string {
  const widths = widthsWithin([head, ...rows], columns);
  if (widths === undefined) return blocks(head, rows);
  const table = new Table({ head: wrapped(head, widths), style: { head: [], border: [] } });
  table.push(...rows.map((row) => wrapped(row, widths)));
  return `${table.toString()}\n`;
}

/**
 * Returns column widths that fit the table into `columns` characters. Returns undefined if the table cannot fit
 * without splitting a word.
 */
function widthsWithin(rows: readonly (readonly string[])[], columns: number): number[] | undefined {
  const [head = []] = rows;
  const widest = (of: (cell: string) => readonly string[]) =>
    head.map((_, column) =>
      Math.max(...rows.flatMap((row) => of(row[column] ?? '').map(({ length }) => length))),
    );
  const widths = widest((cell) => cell.split('\n'));
  const minWidths = widest(words);
  const availableWidth = columns - 1 - CELL_OVERHEAD * head.length;
  while (widths.reduce((sum, width) => sum + width, 0) > availableWidth) {
    const widestLeft = widths.reduce(
      (best, width, column) =>
        width > (minWidths[column] ?? 0) && width > (widths[best] ?? 0) ? column : best,
      -1,
    );
    const width = widths[widestLeft];
    if (width === undefined) return undefined;
    widths[widestLeft] = width - 1;
  }
  return widths;
}

/**
 * Splits a cell's text into pieces for line wrapping. A line may break after a space, comma, slash or underscore,
 * or after the T in a timestamp.
 */
function words(cell: string): string[] {
  return cell.split(/(?<=[ ,/_\n]|\dT)/).map((word) => word.trimEnd());
}

function wrapped(row: readonly string[], widths: readonly number[]): string[] {
  return row.map((cell, column) =>
    cell
      .split('\n')
      .map((line) => wrap(line, widths[column] ?? 0))
      .join('\n'),
  );
}

function wrap(line: string, width: number): string {
  const lines: string[] = [''];
  for (const word of line.split(/(?<=[ ,/_]|\dT)/)) {
    const last = lines.at(-1) ?? '';
    if (last === '' || (last + word).trimEnd().length <= width) lines[lines.length - 1] = last + word;
    else lines.push(word);
  }
  return lines.map((each) => each.trimEnd()).join('\n');
}

function blocks(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const names = head.map((name) => name.replaceAll('\n', ' '));
  const width = Math.max(...names.map(({ length }) => length));
  return rows
    .map((row) => row.map((cell, column) => `${(names[column] ?? '').padEnd(width)}  ${cell}\n`).join(''))
    .join('\n');
}
