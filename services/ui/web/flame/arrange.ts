/** A flame graph as the user has arranged it: collapsed, inverted and ordered. */

import { type Collapse, collapsed } from './collapse';
import type { FlameGraph } from './graph';
import { inverted } from './invert';
import { type CodeOf, ownCode } from './kinds';
import { layOut, type Order, treeOf } from './layout';

export interface Arrangement {
  inverted: boolean;
  collapse: readonly Collapse[];
  order: Order;
  /** Only own code is shown. That needs the kinds of the frames. */
  own?: boolean;
}

/** Whether the paths of the arranged graph differ from the stacks of the profiles. */
export function changesStacks({ inverted, collapse, own = false }: Arrangement): boolean {
  return inverted || own || collapse.length > 0;
}

/** The last arrangement of each graph, for as long as the graph is in use. */
const latest = new WeakMap<FlameGraph, { key: string; kinds: CodeOf | undefined; graph: FlameGraph }>();

/** Equal arguments give the same object, so that every part of a page can ask while it renders. */
export function arranged(source: FlameGraph, arrangement: Arrangement, codeOf?: CodeOf): FlameGraph {
  // The server orders by name.
  if (!changesStacks(arrangement) && arrangement.order === 'name') return source;
  const key = JSON.stringify(arrangement);
  const kinds = arrangement.own ? codeOf : undefined;
  const known = latest.get(source);
  if (known?.key === key && known.kinds === kinds) return known.graph;
  let tree = treeOf(source);
  if (kinds) tree = ownCode(tree, kinds);
  if (arrangement.collapse.length > 0) tree = collapsed(tree, arrangement.collapse);
  if (arrangement.inverted) tree = inverted(tree);
  const graph = { ...layOut(tree, arrangement.order), inverted: arrangement.inverted, loadFactor: source.loadFactor };
  latest.set(source, { key, kinds, graph });
  return graph;
}
