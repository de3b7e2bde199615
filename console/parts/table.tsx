/** A sortable table that loads long lists incrementally. On a narrow window, its rows are displayed as cards. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { count } from '../base/format.js';

/** Number of rows rendered initially and added by each click on "Show more". */
const ROWS_PER_PAGE = 200;

export interface Column<Row> {
  readonly head: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Returns the sort key of a row. If omitted, the column is not sortable. */
  readonly sortKey?: (row: Row) => string | number;
  readonly kind?: 'number' | 'wide' | 'actions';
}

interface TableProps<Row> {
  /** Accessible name of the table, for screen readers. */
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
  const [shownMax, setShownMax] = useState(ROWS_PER_PAGE);
  if (rows.length === 0) return <div class="empty">{empty}</div>;
  const shown = sorted(rows, columns, order).slice(0, shownMax);
  // Explicit ARIA roles preserve the table semantics when the style sheet displays the rows as cards.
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
          {count(shownMax)} of {count(rows.length)} rows shown.{' '}
          <button
            type="button"
            class="plain"
            onClick={() => {
              setShownMax(shownMax + ROWS_PER_PAGE);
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

function Head<Row>({ column: { head, sortKey, kind }, index, order, onOrder }: HeadProps<Row>) {
  const own = order?.column === index ? order : undefined;
  const direction = own?.descending === true ? 'descending' : 'ascending';
  return (
    <th role="columnheader" scope="col" class={kind} aria-sort={own === undefined ? 'none' : direction}>
      {sortKey === undefined ? (
        head
      ) : (
        <button
          type="button"
          onClick={() => {
            // Numeric columns sort in descending order first, because the largest values are usually the most
            // relevant.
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
  const sortKey = order === undefined ? undefined : columns[order.column]?.sortKey;
  if (sortKey === undefined) return rows;
  const sign = order?.descending === true ? -1 : 1;
  return rows.toSorted((one, other) => {
    const [a, b] = [sortKey(one), sortKey(other)];
    return a === b ? 0 : a < b ? -sign : sign;
  });
}
