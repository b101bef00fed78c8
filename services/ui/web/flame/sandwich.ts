/** The callers and callees of a function, from a graph that no server can be asked about again. */

import type { Sandwich } from '../api/sandwich';
import type { FlameGraph } from './graph';
import { layOut } from './layout';

/** Merges stacks below one root. */
class Merger {
  private readonly parent = [0];
  private readonly name: number[];
  private readonly self = [0];
  private readonly children = new Map<number, number>();

  constructor(
    private readonly names: readonly string[],
    root: number,
  ) {
    this.name = [root];
  }

  childOf(above: number, id: number): number {
    const key = above * this.names.length + id;
    const known = this.children.get(key);
    if (known !== undefined) return known;
    const node = this.parent.length;
    this.children.set(key, node);
    this.parent.push(above);
    this.name.push(id);
    this.self.push(0);
    return node;
  }

  add(node: number, value: number) {
    this.self[node] = (this.self[node] ?? 0) + value;
  }

  finish(): FlameGraph {
    const { names, parent, name, self } = this;
    const columns = { parent: Uint32Array.from(parent), name: Uint32Array.from(name) };
    return layOut({ names, count: parent.length, ...columns, selves: [Float64Array.from(self)] }, 'heaviest');
  }
}

/** A recursive function counts once in each stack, at its outermost call. */
export function sandwichOf(graph: FlameGraph, name: string): Sandwich {
  // The root has a name too, which a function may share.
  const id = graph.names.lastIndexOf(name);
  const callers = new Merger(graph.names, id);
  const callees = new Merger(graph.names, id);
  // The place of each node among the callees; -1 outside of the function.
  const placeOf = new Int32Array(graph.value.length).fill(-1);
  let self = 0;
  for (let node = 1; node < placeOf.length; node += 1) {
    const own = graph.name[node] ?? 0;
    const above = placeOf[graph.parent[node] ?? 0] ?? -1;
    if (above < 0 && own !== id) continue;
    const place = above < 0 ? 0 : callees.childOf(above, own);
    placeOf[node] = place;
    callees.add(place, graph.self[node] ?? 0);
    if (own === id) self += graph.self[node] ?? 0;
    if (above >= 0) continue;
    let caller = 0;
    for (let at = graph.parent[node] ?? 0; at > 0; at = graph.parent[at] ?? 0) {
      caller = callers.childOf(caller, graph.name[at] ?? 0);
    }
    callers.add(caller, graph.value[node] ?? 0);
  }
  const below = callees.finish();
  return { name, total: below.total, self, callers: callers.finish(), callees: below };
}
