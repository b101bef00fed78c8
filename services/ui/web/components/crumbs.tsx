import { useLayoutEffect, useRef } from 'preact/hooks';
import { type FlameGraph, nameOf } from '../flame/graph';
import { FunctionName } from './function-name';

interface Props {
  graph: FlameGraph;
  focus: number;
  label: string;
  zoom(node: number): void;
}

/** The path from the root to the frame in focus. */
export function Crumbs({ graph, focus, label, zoom }: Props) {
  const nav = useRef<HTMLElement>(null);
  // The frame in focus is the last of a path that may be wider than the graph.
  useLayoutEffect(() => {
    if (nav.current) nav.current.scrollLeft = nav.current.scrollWidth;
  }, [graph, focus]);
  const path = [focus];
  for (let node = focus; node > 0; ) {
    node = graph.parent[node] ?? 0;
    path.unshift(node);
  }
  const title = (node: number) => {
    const fold = graph.folds?.get(node);
    return fold ? `${fold.depth} frames` : <FunctionName name={nameOf(graph, node)} />;
  };
  return (
    <nav ref={nav} class="crumbs" aria-label={`Path of the frame in focus, ${label}`}>
      {path.map((node) => (
        <button type="button" key={node} aria-current={node === focus ? 'true' : undefined} onClick={() => zoom(node)}>
          {node === 0 ? 'total' : title(node)}
        </button>
      ))}
    </nav>
  );
}
