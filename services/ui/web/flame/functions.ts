/** Functions of a flame graph with their values: for graphs that no server can be asked about again. */

import { children, type FlameGraph } from './graph';

export interface FunctionValue {
  name: string;
  self: number;
  total: number;
  /** Only of differences. */
  leftSelf: number;
  rightSelf: number;
  left: number;
  right: number;
}

export function functionsOf(graph: FlameGraph): FunctionValue[] {
  const rows = graph.names.map(
    (name): FunctionValue => ({ name, self: 0, total: 0, leftSelf: 0, rightSelf: 0, left: 0, right: 0 }),
  );
  const open = new Uint32Array(graph.names.length);
  const visit = (root: number) => {
    // A stack of nodes instead of recursion: stacks may be a thousand frames deep.
    const todo = [root];
    while (todo.length > 0) {
      const node = todo.pop() ?? 0;
      if (node < 0) {
        const id = graph.name[-node] ?? 0;
        open[id] = (open[id] ?? 1) - 1;
        continue;
      }
      const id = graph.name[node] ?? 0;
      const row = rows[id];
      if (row) {
        row.self += graph.self[node] ?? 0;
        row.leftSelf += graph.difference?.leftSelf[node] ?? 0;
        row.rightSelf += graph.difference?.rightSelf[node] ?? 0;
        // A recursive function counts once in each stack.
        if (open[id] === 0) {
          row.total += graph.value[node] ?? 0;
          row.left += graph.difference?.left[node] ?? 0;
          row.right += graph.difference?.right[node] ?? 0;
        }
      }
      open[id] = (open[id] ?? 0) + 1;
      todo.push(-node);
      const [first, end] = children(graph, node);
      for (let child = first; child < end; child += 1) todo.push(child);
    }
  };
  const [first, end] = children(graph, 0);
  for (let child = first; child < end; child += 1) visit(child);
  return rows.filter((row) => row.total > 0);
}
