import type { FunctionRow, Selection } from '../api/querier';
import type { Unit } from '../query/profile-type';
import { formatShare, formatValue } from '../query/units';
import { useLoad } from '../state/load';
import { querier } from '../state/session';
import { FunctionLink } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { Answer } from './notices';

const MOST = 2000;

interface Props {
  selection: Selection;
  unit: Unit;
  /** Names the selection, so that the same one is not asked for again. */
  question: string;
  search: string;
}

/** Without a unit, only the share is shown. */
export function Amount({ value, total, unit }: { value: number; total: number; unit: Unit | undefined }) {
  return (
    <span class="amount">
      <meter min={0} max={1} value={total > 0 ? value / total : 0} aria-hidden="true" />
      {unit && <span>{formatValue(value, unit)}</span>}
      <span class={unit && 'share'}>{formatShare(value, total)}</span>
    </span>
  );
}

/** The columns Self and Total, with shares of `total`. */
export function costColumns<Row extends { self: number; total: number }>(total: number, unit?: Unit): Column<Row>[] {
  const column = (id: 'self' | 'total', title: string): Column<Row> => ({
    id,
    title,
    numeric: true,
    key: (row) => row[id],
    cell: (row) => <Amount value={row[id]} total={total} unit={unit} />,
  });
  return [column('self', 'Self'), column('total', 'Total')];
}

/** The server's exact table of functions: counted before anything is cut from the flame graph. */
export function Functions({ selection, unit, question, search }: Props) {
  const table = useLoad(`functions ${question}`, (signal) => querier.functions(selection, MOST, signal));
  return (
    <Answer of={table}>
      {({ rows, total, totalFunctions }) => (
        <FunctionTable
          caption="Functions with the value of their own code, and of everything they call"
          rows={rows}
          name={(row) => row.name}
          param="sort"
          defaultSort="-self"
          search={search}
          columns={[
            {
              id: 'name',
              title: 'Function',
              key: (row) => row.name,
              cell: (row) => <FunctionLink name={row.name} />,
            },
            ...costColumns<FunctionRow>(total, unit),
          ]}
          footer={
            totalFunctions > rows.length && (
              <p class="quiet pad">
                The largest {rows.length} of {totalFunctions} functions.
              </p>
            )
          }
        />
      )}
    </Answer>
  );
}
