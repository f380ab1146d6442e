import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { count } from '../lib/format';
import { Icon, IconButton } from './Icon';
import { useStacking } from './useStacking';

export interface Column<T> {
  header: string;
  cell: (row: T) => ComponentChildren;
  /** Makes the column sortable. Rows without a value come last. */
  sort?: (row: T) => string | number | null;
  numeric?: boolean;
  /** Hidden on narrow screens. */
  optional?: boolean;
}

interface TableProps<T> {
  label: string;
  columns: Column<T>[];
  rows: readonly T[];
  rowKey: (row: T) => string | number;
  empty?: ComponentChildren;
  pageSize?: number;
}

const collator = new Intl.Collator('en', { numeric: true });

function compare(a: string | number | null, b: string | number | null, direction: number) {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  return direction * (typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b)));
}

export function Table<T>({ label, columns, rows, rowKey, empty, pageSize = 50 }: TableProps<T>) {
  const [order, setOrder] = useState({ header: '', direction: 1 });
  const [wantedPage, setPage] = useState(0);
  const sorted = useMemo(() => {
    const value = columns.find((column) => column.header === order.header)?.sort;
    return value ? rows.toSorted((a, b) => compare(value(a), value(b), order.direction)) : rows;
  }, [rows, order]);
  const container = useStacking();
  if (rows.length === 0) return <>{empty}</>;

  const lastPage = Math.ceil(rows.length / pageSize) - 1;
  const page = Math.min(wantedPage, lastPage);
  const shown = sorted.slice(page * pageSize, (page + 1) * pageSize);
  const classOf = (column: Column<T>) => `${column.numeric ? 'numeric' : ''} ${column.optional ? 'optional' : ''}`;
  const sortBy = ({ header, numeric }: Column<T>) => {
    setOrder({ header, direction: header === order.header ? -order.direction : numeric ? -1 : 1 });
    setPage(0);
  };
  const heading = (column: Column<T>) => {
    const direction = column.header !== order.header ? undefined : order.direction > 0 ? 'ascending' : 'descending';
    const arrow = direction && <Icon name={order.direction > 0 ? 'up' : 'down'} />;
    return (
      <th key={column.header} scope="col" class={classOf(column)} aria-sort={direction}>
        {column.sort ? <button type="button" onClick={() => sortBy(column)}>{column.header}{arrow}</button> : column.header}
      </th>
    );
  };
  const cell = (column: Column<T>, row: T) => (
    <td key={column.header} class={classOf(column)} data-label={column.header}>{column.cell(row)}</td>
  );

  return (
    <>
      <div ref={container} class="table-scroll" role="group" aria-label={label} tabIndex={0}>
        <table aria-label={label}>
          <thead><tr>{columns.map(heading)}</tr></thead>
          <tbody>{shown.map((row) => <tr key={rowKey(row)}>{columns.map((column) => cell(column, row))}</tr>)}</tbody>
        </table>
      </div>
      {lastPage > 0 && (
        <div class="pager">
          <span>{count(page * pageSize + 1)}–{count(page * pageSize + shown.length)} of {count(rows.length)}</span>
          <IconButton icon="left" label="Previous page" disabled={page === 0} onClick={() => setPage(page - 1)} />
          <IconButton icon="right" label="Next page" disabled={page === lastPage} onClick={() => setPage(page + 1)} />
        </div>
      )}
    </>
  );
}
