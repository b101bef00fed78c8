import { type FlameGraph, nameOf, TRUNCATED } from './graph';
import type { CodeOf } from './kinds';
import { escaped } from './search';

/** The outermost own frame of each stack, with the value below it. A stack has own code if it has one of these names. */
export function ownEntries(graph: FlameGraph, codeOf: CodeOf): Map<string, number> {
  const entries = new Map<string, number>();
  const hasOwn = new Uint8Array(graph.value.length);
  for (let node = 1; node < hasOwn.length; node += 1) {
    const name = nameOf(graph, node);
    if (hasOwn[graph.parent[node] ?? 0]) {
      hasOwn[node] = 1;
    } else if (name !== TRUNCATED && codeOf(name)?.kind === 'own') {
      hasOwn[node] = 1;
      entries.set(name, (entries.get(name) ?? 0) + (graph.value[node] ?? 0));
    }
  }
  return entries;
}

/** Matches the stored frames of these names. Unlike a graph, they may have the tier of a compiler: `JS:*f` or `f_[j]`. */
export function patternOf(names: readonly string[]): string {
  const patterns = names.map((name) => escaped(name).replace(/^JS:/, 'JS:[~^+*]?'));
  return `^(${patterns.sort().join('|')})(_\\[[ij01]\\])?$`;
}
