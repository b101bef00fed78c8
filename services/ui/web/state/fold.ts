import { useMemo } from 'preact/hooks';
import { type Folded, folded, unfolded } from '../flame/fold';
import type { FlameGraph } from '../flame/graph';
import type { CodeOf } from '../flame/kinds';
import { functionOf } from '../flame/names';
import { matcherOf } from '../flame/search';
import { look } from './look';

/** The graph with its frameworks folded. Runs are open if the user has opened them, or if they have the focus, a match or one of `causes`. */
export function useFolded(
  source: FlameGraph,
  codeOf: CodeOf | undefined,
  focus: number,
  causes: readonly string[] = [],
): Folded {
  const { fold, opened, search } = look();
  const base = useMemo(() => {
    const matches = matcherOf(search);
    const isWanted = (name: string) =>
      opened.includes(name) || causes.includes(functionOf(name)) || Boolean(matches?.(name));
    const wanted = source.names.map(isWanted);
    const foldWith = (extra: number) =>
      fold && codeOf && !source.inverted
        ? folded(source, codeOf, (node) => node === extra || wanted[source.name[node] ?? 0] === true)
        : unfolded(source);
    return { closed: foldWith(0), foldWith };
  }, [source, codeOf, fold, search, JSON.stringify([opened, causes])]);
  // A zoom to a visible frame keeps the graph, so that it is animated and keeps its selection.
  const isHidden = base.closed.sourceOf(base.closed.shownAs(focus)) !== focus;
  return useMemo(() => (isHidden ? base.foldWith(focus) : base.closed), [base, isHidden && focus]);
}
