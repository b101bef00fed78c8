/** A flame graph in flat arrays: no object for each node, so that 100,000 nodes are cheap to keep, search and draw. */

export interface FlameGraph {
  names: readonly string[];
  /** The index of the first node of each level, and at the end the number of nodes. */
  levels: Uint32Array;
  x: Float64Array;
  value: Float64Array;
  self: Float64Array;
  /** Index into `names`. */
  name: Uint32Array;
  /** The node above; 0 for the root itself. */
  parent: Uint32Array;
  /** The first child of each node; children lie beside each other, up to that of the next node. */
  firstChild: Uint32Array;
  total: number;
  difference?: Difference;
  /** The factor by which the load changed between the sides. Absent if their amounts cannot be compared. */
  loadFactor?: number | undefined;
  /** The children of a node are its callers. */
  inverted?: boolean;
  /** The nodes that stand for a run of frames. */
  folds?: ReadonlyMap<number, Fold>;
}

export interface Fold {
  /** The number of frames in the longest stack of the run. */
  depth: number;
  /** The libraries of the run, the one with the most frames first. */
  libraries: string[];
}

/** The two sides of a difference, by node; `value` and `self` are their sums. */
export interface Difference {
  left: Float64Array;
  right: Float64Array;
  leftSelf: Float64Array;
  rightSelf: Float64Array;
  leftTotal: number;
  rightTotal: number;
}

/** As the server sends it: four numbers a node (distance, total, self, name), or seven in a difference. */
export interface Levels {
  names: readonly string[];
  levels: readonly (readonly number[])[];
}

export const TRUNCATED = 'other';

export function fromLevels(source: Levels, kind: 'single' | 'difference'): FlameGraph {
  const width = kind === 'single' ? 4 : 7;
  const counts = source.levels.map((level) => Math.floor(level.length / width));
  const count = counts.reduce((sum, n) => sum + n, 0);
  const graph = empty(source.names, count, counts);
  const sides = kind === 'difference' ? differenceOf(count) : undefined;
  if (sides) readDifference(source, graph, sides);
  else readSingle(source, graph);
  link(graph);
  graph.total = graph.value[0] ?? 0;
  if (sides) {
    sides.leftTotal = sides.left[0] ?? 0;
    sides.rightTotal = sides.right[0] ?? 0;
    graph.difference = sides;
  }
  return graph;
}

function readSingle({ levels }: Levels, { x, value, self, name }: FlameGraph) {
  let node = 0;
  for (const level of levels) {
    let end = 0;
    for (let i = 0; i + 4 <= level.length; i += 4, node += 1) {
      const own = level[i + 1] ?? 0;
      end += level[i] ?? 0;
      x[node] = end;
      value[node] = own;
      self[node] = level[i + 2] ?? 0;
      name[node] = level[i + 3] ?? 0;
      end += own;
    }
  }
}

function readDifference({ levels }: Levels, graph: FlameGraph, sides: Difference) {
  let node = 0;
  for (const level of levels) {
    let end = 0;
    for (let i = 0; i + 7 <= level.length; i += 7, node += 1) {
      const left = level[i + 1] ?? 0;
      const right = level[i + 4] ?? 0;
      const leftSelf = level[i + 2] ?? 0;
      const rightSelf = level[i + 5] ?? 0;
      end += (level[i] ?? 0) + (level[i + 3] ?? 0);
      sides.left[node] = left;
      sides.right[node] = right;
      sides.leftSelf[node] = leftSelf;
      sides.rightSelf[node] = rightSelf;
      graph.x[node] = end;
      graph.value[node] = left + right;
      graph.self[node] = leftSelf + rightSelf;
      graph.name[node] = level[i + 6] ?? 0;
      end += left + right;
    }
  }
}

export function empty(names: readonly string[], count: number, levelCounts: readonly number[]): FlameGraph {
  const levels = new Uint32Array(levelCounts.length + 1);
  levelCounts.forEach((n, i) => {
    levels[i + 1] = (levels[i] ?? 0) + n;
  });
  return {
    names,
    levels,
    x: new Float64Array(count),
    value: new Float64Array(count),
    self: new Float64Array(count),
    name: new Uint32Array(count),
    parent: new Uint32Array(count),
    firstChild: new Uint32Array(count + 1),
    total: 0,
  };
}

export function differenceOf(count: number): Difference {
  const column = () => new Float64Array(count);
  return { left: column(), right: column(), leftSelf: column(), rightSelf: column(), leftTotal: 0, rightTotal: 0 };
}

/** Finds parents and children: a node lies within its parent, and both levels are in order. */
function link(graph: FlameGraph) {
  const { levels, x, value, parent } = graph;
  for (let level = 1; level < levels.length - 1; level += 1) {
    let above = levels[level - 1] ?? 0;
    const lastAbove = (levels[level] ?? 0) - 1;
    for (let node = levels[level] ?? 0; node < (levels[level + 1] ?? 0); node += 1) {
      const middle = (x[node] ?? 0) + (value[node] ?? 0) / 2;
      while (above < lastAbove && middle >= (x[above] ?? 0) + (value[above] ?? 0)) above += 1;
      parent[node] = above;
    }
  }
  linkChildren(graph);
}

/** Fills `firstChild` from `parent`. Nodes are in order of their parents, so one pass backwards finds where children begin. */
export function linkChildren({ parent, firstChild }: FlameGraph) {
  const count = parent.length;
  firstChild.fill(count);
  for (let node = count - 1; node > 0; node -= 1) firstChild[parent[node] ?? 0] = node;
  for (let node = count - 1; node >= 0; node -= 1) {
    if (firstChild[node] === count) firstChild[node] = firstChild[node + 1] ?? count;
  }
}

/** Fills `x` from the values: children lie side by side, from the left edge of their parent on. */
export function placeChildren({ x, value, parent }: FlameGraph) {
  for (let node = 1; node < x.length; node += 1) {
    const above = parent[node] ?? 0;
    const follows = node > 1 && parent[node - 1] === above;
    x[node] = follows ? (x[node - 1] ?? 0) + (value[node - 1] ?? 0) : (x[above] ?? 0);
  }
}

/** The graph with its values multiplied. The sides of a difference may have different factors. */
export function weighted<G extends FlameGraph>(graph: G, left: number, right = left): G {
  const times = (column: Float64Array, factor: number) => column.map((one) => one * factor);
  const d = graph.difference;
  if (!d) {
    const x = times(graph.x, left);
    const value = times(graph.value, left);
    const self = times(graph.self, left);
    return { ...graph, x, value, self, total: graph.total * left };
  }
  const difference: Difference = {
    left: times(d.left, left),
    right: times(d.right, right),
    leftSelf: times(d.leftSelf, left),
    rightSelf: times(d.rightSelf, right),
    leftTotal: d.leftTotal * left,
    rightTotal: d.rightTotal * right,
  };
  const sum = (a: Float64Array, b: Float64Array) => a.map((one, node) => one + (b[node] ?? 0));
  const value = sum(difference.left, difference.right);
  const self = sum(difference.leftSelf, difference.rightSelf);
  const result = { ...graph, x: new Float64Array(value.length), value, self, total: value[0] ?? 0, difference };
  placeChildren(result);
  return result;
}

export function levelOf(graph: FlameGraph, node: number): number {
  let low = 0;
  let high = graph.levels.length - 2;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((graph.levels[middle] ?? 0) <= node) low = middle;
    else high = middle - 1;
  }
  return low;
}

export function children(graph: FlameGraph, node: number): [number, number] {
  const first = graph.firstChild[node] ?? 0;
  const end = graph.firstChild[node + 1] ?? 0;
  return [first, Math.max(first, end)];
}

export function nameOf(graph: FlameGraph, node: number): string {
  return graph.names[graph.name[node] ?? 0] ?? '';
}

/** The names from below the root to the node. */
export function pathOf(graph: FlameGraph, node: number): string[] {
  const path: string[] = [];
  for (let at = node; at > 0; at = graph.parent[at] ?? 0) path.push(nameOf(graph, at));
  return path.reverse();
}

/** The child with a name. Another range can have other namesakes, so a bare name and a label also stand for each other. */
function childNamed(graph: FlameGraph, node: number, name: string): number | undefined {
  const [first, end] = children(graph, node);
  const all = Array.from({ length: end - first }, (_, i) => first + i);
  const isAlike = (one: string) => one.startsWith(`${name} (`) || name.startsWith(`${one} (`);
  const alike = all.filter((child) => isAlike(nameOf(graph, child)));
  alike.sort((a, b) => (graph.value[b] ?? 0) - (graph.value[a] ?? 0));
  return all.find((child) => nameOf(graph, child) === name) ?? alike[0];
}

/** The node at a path of names; the deepest that exists if the whole path does not. */
export function nodeAt(graph: FlameGraph, path: readonly string[]): number {
  let at = 0;
  for (const name of path) {
    const found = childNamed(graph, at, name);
    if (found === undefined) return at;
    at = found;
  }
  return at;
}

export function isEmpty(graph: FlameGraph): boolean {
  return graph.total === 0;
}

/** The value of the truncated frames below a node. */
export function truncatedBelow(graph: FlameGraph, node: number): number {
  const id = graph.names.lastIndexOf(TRUNCATED);
  let sum = 0;
  // The descendants on each level lie beside each other.
  for (let [first, end] = children(graph, node); id >= 0 && first < end; ) {
    for (let at = first; at < end; at += 1) if (graph.name[at] === id) sum += graph.value[at] ?? 0;
    first = graph.firstChild[first] ?? 0;
    end = graph.firstChild[end] ?? 0;
  }
  return sum;
}
