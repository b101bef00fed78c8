/** The selected frame of a graph. On the page of a service or a file, the side panel follows it. */

import { useEffect, useRef, useState } from 'preact/hooks';
import type { Folded } from '../flame/fold';
import { type FlameGraph, nameOf, TRUNCATED } from '../flame/graph';
import { isBesideOwnCode } from '../flame/kinds';
import { location } from './location';
import { hasSidePanel } from './look';
import { openFunction } from './tabs';

/** The details of a function are several queries, so a frame that the arrow keys only pass starts none. */
const REST_MS = 250;

/** The function of a node. The root, folded runs and the frames that stand for a rest have none. */
export function functionAt(graph: FlameGraph, node: number | undefined): string | null {
  if (!node || graph.folds?.has(node)) return null;
  const name = nameOf(graph, node);
  return name === TRUNCATED || isBesideOwnCode(name) ? null : name;
}

/** Nodes are those of the folded graph. `whole` is its source. */
export function useSelectedFrame(whole: FlameGraph, { graph, sourceOf, shownAs }: Folded, hasPanel: boolean) {
  // A node has a meaning only in its graph. It stays selected when runs are folded or opened.
  const [marked, setMarked] = useState<{ graph: FlameGraph; node: number }>();
  const selected = marked?.graph === whole ? shownAs(marked.node) : undefined;
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  const fn = hasPanel ? location.value.params.get('fn') : null;
  // Back, or a click on the name of a function, leaves the frame.
  useEffect(() => {
    if (hasPanel && fn !== functionAt(graph, selected)) setMarked(undefined);
  }, [fn]);
  useEffect(() => () => clearTimeout(timer.current), []);

  const select = (node: number | undefined) => {
    setMarked(node === undefined ? undefined : { graph: whole, node: sourceOf(node) });
    if (!hasPanel) return;
    const name = functionAt(graph, node);
    const follow = () => hasSidePanel() && openFunction(name, 'replace');
    clearTimeout(timer.current);
    if (name === null) follow();
    else timer.current = setTimeout(follow, REST_MS);
  };
  return { selected, select };
}
