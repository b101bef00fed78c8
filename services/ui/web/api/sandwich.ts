/** Callers and callees of one function, from the trees that the server sends. */

import { empty, type FlameGraph, linkChildren, TRUNCATED, weighted } from '../flame/graph';
import { fields, list, number, string } from './decode';

export interface Sandwich {
  name: string;
  total: number;
  self: number;
  /** The function at the root; below each node those who call it. */
  callers: FlameGraph;
  callees: FlameGraph;
}

/** Every value is multiplied by `scale`. */
export function readSandwich(name: string, value: unknown, scale: number): Sandwich {
  const answer = fields(value);
  const names = list(answer.names, string);
  return {
    name,
    total: number(answer.total) * scale,
    self: number(answer.self) * scale,
    callers: weighted(callTree(names, answer.callers), scale),
    callees: weighted(callTree(names, answer.callees), scale),
  };
}

interface Node {
  name: number;
  x: number;
  total: number;
  self: number;
  parent: number;
  children: unknown;
}

function callTree(names: readonly string[], root: unknown): FlameGraph {
  const node = (value: unknown, x: number, parent: number): Node => {
    const { nameIndex, total, self, truncated, children } = fields(value);
    const name = truncated === true ? names.length : number(nameIndex);
    return { name, x, total: number(total), self: number(self), parent, children };
  };
  const levels: Node[][] = [];
  let level = [node(root, 0, 0)];
  let first = 0;
  while (level.length > 0) {
    levels.push(level);
    const below: Node[] = [];
    level.forEach((above, i) => {
      let x = above.x;
      const children = list(above.children, (child) => node(child, 0, first + i));
      for (const child of children.sort((a, b) => b.total - a.total)) {
        below.push({ ...child, x });
        x += child.total;
      }
    });
    first += level.length;
    level = below;
  }
  const counts = levels.map((nodes) => nodes.length);
  const graph = empty([...names, TRUNCATED], first, counts);
  levels.flat().forEach((n, i) => {
    graph.x[i] = n.x;
    graph.value[i] = n.total;
    graph.self[i] = n.self;
    graph.name[i] = n.name;
    graph.parent[i] = n.parent;
  });
  linkChildren(graph);
  graph.total = graph.value[0] ?? 0;
  return graph;
}
