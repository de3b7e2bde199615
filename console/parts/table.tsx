/** A table that is cut off where it is long, sorts by its columns, and becomes a list of cards on a narrow window. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { count } from '../base/words.js';

/** Rows that are drawn at first, and with each "more". */
const ROWS_AT_ONCE = 200;

export interface Column<Row> {
  readonly head: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** What the column sorts by; without it, it does not. */
  readonly by?: (row: Row) => string | number;
  readonly kind?: 'number' | 'wide' | 'actions';
}

interface TableProps<Row> {
  /** What is in it, for screen readers. */
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** Shown in place of an empty table. */
  readonly empty: ComponentChildren;
}

interface Order {
  readonly column: number;
  readonly descending: boolean;
}

export function Table<Row>({ label, columns, rows, keyOf, empty }: TableProps<Row>) {
  const [order, setOrder] = useState<Order | undefined>();
  const [shownMax, setShownMax] = useState(ROWS_AT_ONCE);
  if (rows.length === 0) return <div class="empty">{empty}</div>;
  const shown = sorted(rows, columns, order).slice(0, shownMax);
  // The roles stay when the style sheet makes cards of the rows.
  return (
    <>
      <table role="table" aria-label={label}>
        <thead role="rowgroup">
          <tr role="row">
            {columns.map((column, index) => (
              <Head key={column.head} column={column} index={index} order={order} onOrder={setOrder} />
            ))}
          </tr>
        </thead>
        <tbody role="rowgroup">
          {shown.map((row) => (
            <tr role="row" key={keyOf(row)}>
              {columns.map(({ head, kind, cell }) => (
                <td role="cell" key={head} class={kind} data-head={head}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shownMax && (
        <p class="cut">
          {count(shownMax)} of {count(rows.length)} are shown.{' '}
          <button
            type="button"
            class="plain"
            onClick={() => {
              setShownMax(shownMax + ROWS_AT_ONCE);
            }}
          >
            Show more
          </button>
        </p>
      )}
    </>
  );
}

interface HeadProps<Row> {
  readonly column: Column<Row>;
  readonly index: number;
  readonly order: Order | undefined;
  readonly onOrder: (order: Order) => void;
}

function Head<Row>({ column: { head, by, kind }, index, order, onOrder }: HeadProps<Row>) {
  const own = order?.column === index ? order : undefined;
  const direction = own?.descending === true ? 'descending' : 'ascending';
  return (
    <th role="columnheader" scope="col" class={kind} aria-sort={own === undefined ? 'none' : direction}>
      {by === undefined ? (
        head
      ) : (
        <button
          type="button"
          onClick={() => {
            // Of numbers people want the largest.
            onOrder({ column: index, descending: own === undefined ? kind === 'number' : !own.descending });
          }}
        >
          {head}
        </button>
      )}
    </th>
  );
}

function sorted<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  order: Order | undefined,
): readonly Row[] {
  const by = order === undefined ? undefined : columns[order.column]?.by;
  if (by === undefined) return rows;
  const sign = order?.descending === true ? -1 : 1;
  return rows.toSorted((one, other) => {
    const [a, b] = [by(one), by(other)];
    return a === b ? 0 : a < b ? -sign : sign;
  });
}
