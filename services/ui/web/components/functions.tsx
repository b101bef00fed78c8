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

export function Amount({ value, total, unit }: { value: number; total: number; unit: Unit }) {
  return (
    <span class="amount">
      <meter min={0} max={1} value={total > 0 ? value / total : 0} aria-hidden="true" />
      <span>{formatValue(value, unit)}</span>
      <span class="share">{formatShare(value, total)}</span>
    </span>
  );
}

/** The server's exact table of functions: counted before anything is cut from the flame graph. */
export function Functions({ selection, unit, question, search }: Props) {
  const table = useLoad(`functions ${question}`, (signal) => querier.functions(selection, MOST, signal));
  return (
    <Answer of={table}>
      {({ rows, total, totalFunctions }) => {
        const amount = (id: 'self' | 'total', title: string): Column<FunctionRow> => ({
          id,
          title,
          numeric: true,
          key: (row) => row[id],
          cell: (row) => <Amount value={row[id]} total={total} unit={unit} />,
        });
        return (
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
              amount('self', 'Self'),
              amount('total', 'Total'),
            ]}
            footer={
              totalFunctions > rows.length && (
                <p class="quiet pad">
                  The largest {rows.length} of {totalFunctions} functions.
                </p>
              )
            }
          />
        );
      }}
    </Answer>
  );
}
