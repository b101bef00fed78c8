/** Shortens the stacks of a tree. Each stack keeps its value, so the total stays the same. */

import { TRUNCATED } from './graph';
import type { Tree } from './layout';
import { libraryOf } from './names';

/**
 * - `direct`: `a;a;b` becomes `a;b`. Each function keeps its self value and its total.
 * - `recursion`: `a;b;a;c` also becomes `a;c`. Each function keeps its self value.
 * - `libraries`: consecutive frames of one library become the first of them.
 */
export const COLLAPSES = ['direct', 'recursion', 'libraries'] as const;
export type Collapse = (typeof COLLAPSES)[number];

/** A number for the library of each name. Truncated frames are in no library. */
function libraryIds(names: readonly string[]): Int32Array {
  const ids = new Map<string, number>();
  return Int32Array.from(names, (name, index) => {
    if (name === TRUNCATED) return index;
    const key = libraryOf(name);
    if (!ids.has(key)) ids.set(key, index);
    return ids.get(key) ?? index;
  });
}

export function collapsed(source: Tree, kinds: readonly Collapse[]): Tree {
  const { names } = source;
  const [parent, name] = [new Uint32Array(source.count), new Uint32Array(source.count)];
  name[0] = source.name[0] ?? 0;
  const libraries = kinds.includes('libraries') ? libraryIds(names) : undefined;
  const reach = kinds.includes('recursion') ? source.count : kinds.includes('direct') ? 1 : 0;
  /** The frame on the path to `above` that takes in a call of `id`; 0 if the call has a frame of its own. */
  const hostOf = (above: number, id: number) => {
    if (libraries && libraries[id] === libraries[name[above] ?? 0]) return above;
    for (let at = above, left = reach; at > 0 && left > 0; at = parent[at] ?? 0, left -= 1) {
      if (name[at] === id) return at;
    }
    return 0;
  };
  const target = new Uint32Array(source.count);
  const children = new Map<number, number>();
  let count = 1;
  for (let node = 1; node < source.count; node += 1) {
    const above = target[source.parent[node] ?? 0] ?? 0;
    const id = source.name[node] ?? 0;
    const key = above * names.length + id;
    let found = hostOf(above, id) || children.get(key);
    if (found === undefined) {
      found = count++;
      parent[found] = above;
      name[found] = id;
      children.set(key, found);
    }
    target[node] = found;
  }
  const selves = source.selves.map((self) => {
    const sums = new Float64Array(count);
    target.forEach((to, node) => {
      sums[to] = (sums[to] ?? 0) + (self[node] ?? 0);
    });
    return sums;
  });
  return { names, count, parent, name, selves };
}
