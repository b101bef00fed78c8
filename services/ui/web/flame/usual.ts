/** One span against the mean of the other spans of its name. */

import type { FlameGraph } from './graph';
import { layOut } from './layout';

/** `all` has the stacks of `count` spans, with `one` among them. The baseline is the mean of the others. */
export function againstOthers(one: FlameGraph, all: FlameGraph, count: number): FlameGraph {
  const ids = new Map([['total', 0]]);
  const children = new Map<string, number>();
  const parent = [0];
  const name = [0];
  const most = one.self.length + all.self.length;
  const selves = (graph: FlameGraph) => {
    const target = new Uint32Array(graph.self.length);
    const sums = new Float64Array(most);
    for (let node = 1; node < target.length; node += 1) {
      const text = graph.names[graph.name[node] ?? 0] ?? '';
      const above = target[graph.parent[node] ?? 0] ?? 0;
      const id = ids.get(text) ?? ids.size;
      const merged = children.get(`${above} ${id}`) ?? parent.length;
      if (merged === parent.length) {
        ids.set(text, id);
        children.set(`${above} ${id}`, merged);
        parent.push(above);
        name.push(id);
      }
      target[node] = merged;
      sums[merged] = (sums[merged] ?? 0) + (graph.self[node] ?? 0);
    }
    return sums;
  };
  const right = selves(one);
  // A frame of the span may be too small for the graph of all.
  const left = selves(all).map((sum, node) => Math.max(0, sum - (right[node] ?? 0)) / (count - 1));
  const columns = { parent: Uint32Array.from(parent), name: Uint32Array.from(name), selves: [left, right] };
  return { ...layOut({ names: [...ids.keys()], count: parent.length, ...columns }, 'name'), loadFactor: 1 };
}
