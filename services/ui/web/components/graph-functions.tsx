import { useMemo } from 'preact/hooks';
import { type FunctionValue, functionsOf } from '../flame/functions';
import type { FlameGraph } from '../flame/graph';
import type { Unit } from '../query/profile-type';
import { formatValue } from '../query/units';
import { FunctionName } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { Amount } from './functions';

/** The functions of a graph that came from a file. */
export function GraphFunctions({ graph, unit, search }: { graph: FlameGraph; unit: Unit; search: string }) {
  const rows = useMemo(() => functionsOf(graph), [graph]);
  const numeric = (
    id: string,
    title: string,
    key: (row: FunctionValue) => number,
    share = true,
  ): Column<FunctionValue> => ({
    id,
    title,
    numeric: true,
    key,
    cell: (row) => (share ? <Amount value={key(row)} total={graph.total} unit={unit} /> : formatValue(key(row), unit)),
  });
  const columns = graph.difference
    ? [
        numeric('change', 'Change, self', (row) => row.rightSelf - row.leftSelf, false),
        { ...numeric('before', 'Baseline', (row) => row.leftSelf, false), minor: true },
        { ...numeric('after', 'Selection', (row) => row.rightSelf, false), minor: true },
      ]
    : [numeric('self', 'Self', (row) => row.self), numeric('total', 'Total', (row) => row.total)];
  return (
    <FunctionTable
      caption="Functions"
      rows={rows}
      name={(row) => row.name}
      param="sort"
      defaultSort={graph.difference ? '-change' : '-self'}
      search={search}
      columns={[
        { id: 'name', title: 'Function', key: (row) => row.name, cell: (row) => <FunctionName name={row.name} /> },
        ...columns,
      ]}
    />
  );
}
