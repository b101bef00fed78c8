import { children, type FlameGraph, pathOf } from './graph';
import { functionOf } from './names';

/** The path to the frame of a function that grew most. One without callees would fill the graph alone, so it gives its caller. */
export function pathOfGrowth(graph: FlameGraph, name: string): string[] {
  const { difference } = graph;
  if (!difference) return [];
  const fits = graph.names.map((frame) => frame === name || functionOf(frame) === name);
  let best = { node: 0, growth: 0 };
  graph.name.forEach((id, node) => {
    const growth = (difference.right[node] ?? 0) - (difference.left[node] ?? 0);
    if (fits[id] && growth > best.growth) best = { node, growth };
  });
  const [first, end] = children(graph, best.node);
  return pathOf(graph, first < end ? best.node : (graph.parent[best.node] ?? 0));
}
