/** Makes a flame graph of a tree that has only self values: adds up the totals, orders the callees and places them. */

import { differenceOf, empty, type FlameGraph, linkChildren, placeChildren, TRUNCATED } from './graph';

/** A parent stands before its children. The arrays may be longer than `count`. */
export interface Tree {
  names: readonly string[];
  count: number;
  parent: Uint32Array;
  name: Uint32Array;
  /** The self values: one column, or the two sides of a difference. */
  selves: readonly Float64Array[];
}

export type Order = 'name' | 'heaviest';

export function treeOf({ names, parent, name, self, difference }: FlameGraph): Tree {
  const selves = difference ? [difference.leftSelf, difference.rightSelf] : [self];
  return { names, count: parent.length, parent, name, selves };
}

function totalsOf({ count, parent }: Tree, self: Float64Array): Float64Array {
  const totals = self.slice(0, count);
  for (let node = count - 1; node > 0; node -= 1) {
    const above = parent[node] ?? 0;
    totals[above] = (totals[above] ?? 0) + (totals[node] ?? 0);
  }
  return totals;
}

/** The nodes level by level with siblings in order, and the size of each level. Nodes without a value are left out. */
function breadthFirst(tree: Tree, value: Float64Array, order: Order): { nodes: Uint32Array; sizes: number[] } {
  const { names, count, parent, name } = tree;
  // Each node has a linked list of its children, which ends with 0.
  const [firstChild, sibling] = [new Uint32Array(count), new Uint32Array(count)];
  for (let node = count - 1; node > 0; node -= 1) {
    if (value[node] === 0) continue;
    const above = parent[node] ?? 0;
    sibling[node] = firstChild[above] ?? 0;
    firstChild[above] = node;
  }
  const compare = (a: number, b: number) => {
    const [first = '', second = ''] = [names[name[a] ?? 0], names[name[b] ?? 0]];
    return (
      Number(first === TRUNCATED) - Number(second === TRUNCATED) ||
      (order === 'heaviest' && (value[b] ?? 0) - (value[a] ?? 0)) ||
      (first < second ? -1 : 1)
    );
  };
  const nodes = new Uint32Array(count);
  const sizes: number[] = [];
  let length = 1;
  for (let at = 0; at < length; ) {
    sizes.push(length - at);
    for (const end = length; at < end; at += 1) {
      const start = length;
      for (let child = firstChild[nodes[at] ?? 0] ?? 0; child > 0; child = sibling[child] ?? 0) nodes[length++] = child;
      if (length - start > 1) nodes.subarray(start, length).sort(compare);
    }
  }
  return { nodes: nodes.subarray(0, length), sizes };
}

export function layOut(tree: Tree, order: Order): FlameGraph {
  const [leftSelf = new Float64Array(tree.count), rightSelf] = tree.selves;
  const left = totalsOf(tree, leftSelf);
  const right = rightSelf && totalsOf(tree, rightSelf);
  const value = right ? left.map((one, node) => one + (right[node] ?? 0)) : left;
  const { nodes, sizes } = breadthFirst(tree, value, order);
  const graph = empty(tree.names, nodes.length, sizes);
  const position = new Uint32Array(tree.count);
  for (let at = 0; at < nodes.length; at += 1) {
    const node = nodes[at] ?? 0;
    position[node] = at;
    graph.parent[at] = position[tree.parent[node] ?? 0] ?? 0;
    graph.name[at] = tree.name[node] ?? 0;
    graph.value[at] = value[node] ?? 0;
    graph.self[at] = (leftSelf[node] ?? 0) + (rightSelf?.[node] ?? 0);
  }
  graph.total = value[0] ?? 0;
  if (right) {
    const sides = { ...differenceOf(nodes.length), leftTotal: left[0] ?? 0, rightTotal: right[0] ?? 0 };
    nodes.forEach((node, at) => {
      sides.left[at] = left[node] ?? 0;
      sides.right[at] = right[node] ?? 0;
      sides.leftSelf[at] = leftSelf[node] ?? 0;
      sides.rightSelf[at] = rightSelf[node] ?? 0;
    });
    graph.difference = sides;
  }
  linkChildren(graph);
  placeChildren(graph);
  return graph;
}
