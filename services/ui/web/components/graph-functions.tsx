import { useMemo } from 'preact/hooks';
import { type FunctionValue, functionsOf } from '../flame/functions';
import { type FlameGraph, TRUNCATED } from '../flame/graph';
import { type KindOf, ownCode } from '../flame/kinds';
import { layOut, treeOf } from '../flame/layout';
import type { Unit } from '../query/profile-type';
import { formatSigned, formatValue } from '../query/units';
import { look } from '../state/look';
import { FunctionLink, FunctionName } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { Amount } from './functions';

interface Props {
  graph: FlameGraph;
  unit: Unit;
  search: string;
  /** A graph that came from a file has none, and its functions cannot be opened. */
  kinds?: KindOf | undefined;
  /** The titles of the sides of a difference. */
  sides?: readonly [string, string];
}

const ofTotal = (row: FunctionValue) => row.right - row.left;
const ofSelf = (row: FunctionValue) => row.rightSelf - row.leftSelf;
/** In a difference, a function that grew by itself is before its callers. */
const rank = (row: FunctionValue) => ofTotal(row) + ofSelf(row);

/** The functions of a graph for which the server has no table. */
export function GraphFunctions({ graph, unit, search, kinds, sides = ['Baseline', 'Selection'] }: Props) {
  const own = look().arrangement.own ? kinds : undefined;
  const rows = useMemo(
    () => functionsOf(own ? layOut(ownCode(treeOf(graph), own), 'name') : graph).sort((a, b) => rank(b) - rank(a)),
    [graph, own],
  );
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
  const change = (id: string, title: string, key: typeof ofSelf): Column<FunctionValue> => ({
    ...numeric(id, title, key),
    cell: (row) => formatSigned(key(row), unit),
  });
  const columns = graph.difference
    ? [
        change('change', 'Change, total', ofTotal),
        { ...numeric('before', sides[0], (row) => row.left, false), minor: true },
        { ...numeric('after', sides[1], (row) => row.right, false), minor: true },
        ...(look().view === 'table' ? [{ ...change('self', 'Change, self', ofSelf), minor: true }] : []),
      ]
    : [numeric('self', 'Self', (row) => row.self), numeric('total', 'Total', (row) => row.total)];
  return (
    <FunctionTable
      caption="Functions"
      rows={rows}
      name={(row) => row.name}
      param="sort"
      defaultSort={graph.difference ? 'rank' : '-self'}
      search={search}
      columns={[
        {
          id: 'name',
          title: 'Function',
          key: (row) => row.name,
          cell: ({ name }) =>
            kinds && name !== TRUNCATED ? (
              <FunctionLink name={name} kinds={graph.difference ? undefined : kinds} />
            ) : (
              <FunctionName name={name} />
            ),
        },
        ...columns,
      ]}
    />
  );
}
