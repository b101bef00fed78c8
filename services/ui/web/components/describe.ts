import { type FlameGraph, nameOf, TRUNCATED } from '../flame/graph';
import { shortName } from '../flame/names';
import type { Unit } from '../query/profile-type';
import { formatChange, formatShare, formatValue } from '../query/units';

/** The meaning of a node's value in an inverted graph. */
function describeInverted(graph: FlameGraph, node: number): string[] {
  if (node === 0) return [];
  let leaf = node;
  while (graph.parent[leaf] !== 0) leaf = graph.parent[leaf] ?? 0;
  if (leaf === node) return ['in the function itself'];
  const name = shortName(nameOf(graph, leaf));
  if (graph.difference) return [`in ${name}, when called this way`];
  return [`${formatShare(graph.value[node] ?? 0, graph.value[leaf] ?? 0)} of ${name} is called this way`];
}

/** A node in words: its name, then a line for each fact. */
export function describeNode(graph: FlameGraph, unit: Unit, node: number): string[] {
  const name = node === 0 ? 'total' : nameOf(graph, node);
  const d = graph.difference;
  if (d) {
    const [left, right] = [d.left[node] ?? 0, d.right[node] ?? 0];
    return [
      name,
      `baseline ${formatValue(left, unit)} (${formatShare(left, d.leftTotal)})`,
      `selection ${formatValue(right, unit)} (${formatShare(right, d.rightTotal)})`,
      formatChange(left, right),
      ...(graph.inverted ? describeInverted(graph, node) : []),
    ];
  }
  const [value, self] = [graph.value[node] ?? 0, graph.self[node] ?? 0];
  return [
    name,
    `${formatValue(value, unit)}, ${formatShare(value, graph.total)} of the total`,
    ...(graph.inverted
      ? describeInverted(graph, node)
      : [`itself ${formatValue(self, unit)} (${formatShare(self, graph.total)})`]),
    ...(name === TRUNCATED && node > 0 ? ['too small to be shown one by one'] : []),
  ];
}
