/** Tables for people, as wide as their terminal. */
import Table from 'cli-table3';

/** What a terminal has that does not say how wide it is. */
export const COLUMNS_DEFAULT = 80;

/** Between and beside the cells of a table: a line and a space on each side of every cell. */
const FRAME_OF_CELL = 3;

/**
 * A table with frames. Where it is too wide, long cells go on in the next line; where that is not enough, each row is a block of
 * lines.
 */
export function drawn(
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

/** The width of each column so that all are at most `columns` wide; undefined where words would have to be cut. */
function widthsWithin(rows: readonly (readonly string[])[], columns: number): number[] | undefined {
  const [head = []] = rows;
  const widest = (of: (cell: string) => readonly string[]) =>
    head.map((_, column) =>
      Math.max(...rows.flatMap((row) => of(row[column] ?? '').map(({ length }) => length))),
    );
  const widths = widest((cell) => cell.split('\n'));
  const least = widest(words);
  const room = columns - 1 - FRAME_OF_CELL * head.length;
  while (widths.reduce((sum, width) => sum + width, 0) > room) {
    const widestLeft = widths.reduce(
      (best, width, column) => (width > (least[column] ?? 0) && width > (widths[best] ?? 0) ? column : best),
      -1,
    );
    const width = widths[widestLeft];
    if (width === undefined) return undefined;
    widths[widestLeft] = width - 1;
  }
  return widths;
}

/** Pieces that stay whole: a line may end behind a space, a comma, a slash or an underscore, and within a time behind its T. */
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
