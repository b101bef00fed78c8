import { useMemo } from 'preact/hooks';
import { type Selection, typeOf } from '../api/querier';
import type { FlameGraph } from '../flame/graph';
import { type CodeOf, ownStacks } from '../flame/kinds';
import { layOut, treeOf } from '../flame/layout';
import { includesWaiting } from '../query/profile-type';
import { formatShare } from '../query/units';
import { look, toggleOwnStacks } from '../state/look';

/** The stacks with own code of a graph of waiting time. It is `undefined` unless the graph has both these and others. */
export function useOwnStacks(graph: FlameGraph, kinds?: CodeOf, selection?: Selection): FlameGraph | undefined {
  const waits = selection !== undefined && includesWaiting(typeOf(selection));
  return useMemo(() => {
    if (!waits || !kinds) return undefined;
    const tree = ownStacks(treeOf(graph), kinds);
    const hidesSome = graph.self.some((value, node) => value > 0 && tree.selves.every((self) => self[node] === 0));
    const own = { ...layOut(tree, 'name'), loadFactor: graph.loadFactor };
    return hidesSome && own.total > 0 ? own : undefined;
  }, [graph, kinds, waits]);
}

export function OwnStacksOnly({ all, own }: { all: FlameGraph; own: FlameGraph }) {
  return (
    <label class="check own-code own-stacks" title="Such stacks are mostly threads that wait for work">
      <input type="checkbox" checked={look().ownStacks} onChange={toggleOwnStacks} />
      Hide stacks without own code ({formatShare(all.total - own.total, all.total)})
    </label>
  );
}
