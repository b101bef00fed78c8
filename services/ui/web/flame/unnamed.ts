import type { FlameGraph } from './graph';

/** The server shows native code without a name as `binary+0xoffset`. */
const UNNAMED = /\+0x[0-9a-f]+$/;

/** Whether a frame without a name has a value. `values` may be one side of a difference. */
export function hasUnnamed(graph: FlameGraph, values = graph.value): boolean {
  const unnamed = graph.names.map((name) => UNNAMED.test(name));
  return graph.name.some((name, node) => unnamed[name] && (values[node] ?? 0) > 0);
}
