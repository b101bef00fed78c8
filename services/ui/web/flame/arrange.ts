/** A flame graph as the user has arranged it: collapsed, inverted and ordered. */

import { type Collapse, collapsed } from './collapse';
import type { FlameGraph } from './graph';
import { inverted } from './invert';
import { layOut, type Order, treeOf } from './layout';

export interface Arrangement {
  inverted: boolean;
  collapse: readonly Collapse[];
  order: Order;
}

/** Whether the paths of the arranged graph differ from the stacks of the profiles. */
export function changesStacks({ inverted, collapse }: Arrangement): boolean {
  return inverted || collapse.length > 0;
}

/** The last arrangement of each graph, for as long as the graph is in use. */
const latest = new WeakMap<FlameGraph, { key: string; graph: FlameGraph }>();

/** Equal arguments give the same object, so that every part of a page can ask while it renders. */
export function arranged(source: FlameGraph, arrangement: Arrangement): FlameGraph {
  // The server orders by name.
  if (!changesStacks(arrangement) && arrangement.order === 'name') return source;
  const key = JSON.stringify(arrangement);
  const known = latest.get(source);
  if (known?.key === key) return known.graph;
  let tree = treeOf(source);
  if (arrangement.collapse.length > 0) tree = collapsed(tree, arrangement.collapse);
  if (arrangement.inverted) tree = inverted(tree);
  const graph = { ...layOut(tree, arrangement.order), inverted: arrangement.inverted, usualRatio: source.usualRatio };
  latest.set(source, { key, graph });
  return graph;
}
