import { foldTitle } from './fold';
import { type FlameGraph, nameOf } from './graph';
import { longestFitting, readableName } from './names';

/** The text of a frame that has room for so many characters. */
export function labelOf(graph: FlameGraph, node: number, room: number): string {
  const fold = graph.folds?.get(node);
  if (!fold) return longestFitting(readableName(nameOf(graph, node)), room);
  const text = `▸ ${foldTitle(fold)}`;
  return text.length <= room ? text : `${text.slice(0, room - 1)}…`;
}
