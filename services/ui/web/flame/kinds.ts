/** The kinds of code, which the server tells for each function. */

import { type FlameGraph, TRUNCATED } from './graph';
import type { Tree } from './layout';

export const KINDS = {
  own: 'own code',
  dependency: 'dependency',
  'standard-library': 'standard library',
  runtime: 'runtime',
} as const;
export type Kind = keyof typeof KINDS;

/** The kind of a frame, if it is known. */
export type KindOf = (frame: string) => Kind | undefined;

export const isKind = (text: string): text is Kind => Object.hasOwn(KINDS, text);

/** A graph has one name for functions of several files. It gets the kind that has the largest total among them. */
export function kindsByName(functions: readonly { name: string; kind: string; total: number }[]): Map<string, Kind> {
  const totals = new Map<string, number>();
  const kinds = new Map<string, Kind>();
  for (const { name, kind, total } of functions) {
    if (!isKind(kind)) continue;
    const sum = (totals.get(`${kind} ${name}`) ?? 0) + total;
    totals.set(`${kind} ${name}`, sum);
    if (sum > (totals.get(`${kinds.get(name)} ${name}`) ?? -1)) kinds.set(name, kind);
  }
  return kinds;
}

/** The self value of each kind. */
export function selfByKind({ names, name, self }: FlameGraph, kindOf: KindOf): Map<Kind, number> {
  const kinds = names.map((one) => (one === TRUNCATED ? undefined : kindOf(one)));
  const sums = new Map<Kind, number>();
  for (let node = 1; node < self.length; node += 1) {
    const kind = kinds[name[node] ?? 0];
    if (kind) sums.set(kind, (sums.get(kind) ?? 0) + (self[node] ?? 0));
  }
  return sums;
}

/**
 * Removes the frames of other code, and adds their values to the nearest caller that stays. Frames of an unknown kind
 * stay. A stack without own code keeps its first frame.
 */
export function ownCode(source: Tree, kindOf: KindOf): Tree {
  const { names } = source;
  const stays = names.map((one) => (kindOf(one) ?? 'own') === 'own');
  const [parent, name] = [[0], [source.name[0] ?? 0]];
  const children = new Map<number, number>();
  const childOf = (above: number, id: number) => {
    const key = above * names.length + id;
    if (!children.has(key)) {
      children.set(key, parent.length);
      parent.push(above);
      name.push(id);
    }
    return children.get(key) ?? 0;
  };
  // For each node: the nearest frame that stays, and the frame that gets its value.
  const [kept, target] = [new Uint32Array(source.count), new Uint32Array(source.count)];
  for (let node = 1; node < source.count; node += 1) {
    const [above, id] = [source.parent[node] ?? 0, source.name[node] ?? 0];
    kept[node] = stays[id] ? childOf(kept[above] ?? 0, id) : (kept[above] ?? 0);
    target[node] = kept[node] || target[above] || childOf(0, id);
  }
  const selves = source.selves.map((self) => {
    const sums = new Float64Array(parent.length);
    target.forEach((to, node) => {
      sums[to] = (sums[to] ?? 0) + (self[node] ?? 0);
    });
    return sums;
  });
  return { names, count: parent.length, parent: Uint32Array.from(parent), name: Uint32Array.from(name), selves };
}
