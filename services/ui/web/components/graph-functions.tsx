import { useMemo } from 'preact/hooks';
import { type FunctionValue, functionsOf } from '../flame/functions';
import { type FlameGraph, TRUNCATED } from '../flame/graph';
import { type CodeOf, isBesideOwnCode, ownCode } from '../flame/kinds';
import { layOut, treeOf } from '../flame/layout';
import type { Unit } from '../query/profile-type';
import { look } from '../state/look';
import { FunctionLink, FunctionName } from './function-name';
import { FunctionTable } from './function-table';
import { costColumns } from './functions';
import { type SideTitles, sideColumns } from './side-columns';

interface Props {
  graph: FlameGraph;
  /** The functions of the stacks before they were cut to the graph. */
  exact?: readonly FunctionValue[] | undefined;
  unit: Unit;
  search: string;
  kinds: CodeOf | undefined;
  /** False where the page cannot show the details of a function. */
  hasLinks?: boolean;
  /** The titles of the sides of a difference. */
  sides?: SideTitles;
}

const ofTotal = (row: FunctionValue) => row.right - row.left;
const ofSelf = (row: FunctionValue) => row.rightSelf - row.leftSelf;
/** In a difference, a function that grew by itself is before its callers. */
const rank = (row: FunctionValue) => ofTotal(row) + ofSelf(row);

/** The functions of a graph, searched and sorted in the browser. */
export function GraphFunctions({ graph, exact, unit, search, kinds, hasLinks = true, sides }: Props) {
  const own = look().arrangement.own ? kinds : undefined;
  const rows = useMemo(() => {
    const all = own ? functionsOf(layOut(ownCode(treeOf(graph), own), 'name')) : (exact ?? functionsOf(graph));
    return [...all].sort((a, b) => rank(b) - rank(a));
  }, [graph, exact, own]);
  const columns = graph.difference
    ? sideColumns(rows, unit, (row) => ({ before: row.left, after: row.right }), { titles: sides })
    : costColumns(rows, graph.total, unit);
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
            hasLinks && name !== TRUNCATED && !isBesideOwnCode(name) ? (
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
