import { foldTitle } from '../flame/fold';
import { type FlameGraph, nameOf, TRUNCATED } from '../flame/graph';
import { type Code, type CodeOf, KINDS } from '../flame/kinds';
import { shortName } from '../flame/names';
import type { Unit } from '../query/profile-type';
import { columnUnit, formatChange, formatDifference, formatShare, formatValue, pairUnit } from '../query/units';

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

/** The library and the file of a frame, as far as they are known. */
export function describeCode(code: Code | undefined): string[] {
  if (!code) return [];
  return [[KINDS[code.kind], code.library].filter(Boolean).join(': '), code.file].filter(Boolean);
}

function describeValues(graph: FlameGraph, unit: Unit, node: number): string[] {
  const d = graph.difference;
  if (d) {
    const left = d.left[node] ?? 0;
    const right = d.right[node] ?? 0;
    const common = pairUnit(left, right, columnUnit(unit, [left, right]));
    return [
      `before ${formatValue(left, common)}`,
      `after ${formatValue(right, common)}`,
      `${formatDifference(left, right, common)} (${formatChange(left, right)})`,
      ...(graph.inverted ? describeInverted(graph, node) : []),
    ];
  }
  const value = graph.value[node] ?? 0;
  const self = graph.self[node] ?? 0;
  return [
    `${formatValue(value, unit)}, ${formatShare(value, graph.total)} of the total`,
    ...(graph.inverted
      ? describeInverted(graph, node)
      : [`itself ${formatValue(self, unit)} (${formatShare(self, graph.total)})`]),
  ];
}

/** A node in words: its name, then a line for each fact. */
export function describeNode(graph: FlameGraph, unit: Unit, node: number, codeOf?: CodeOf): string[] {
  const values = describeValues(graph, unit, node);
  if (node === 0) return ['total', ...values];
  const fold = graph.folds?.get(node);
  if (fold) return [foldTitle(fold), ...values, 'click to open'];
  const name = nameOf(graph, node);
  return [
    name,
    ...values,
    ...(name === TRUNCATED ? ['too small to be shown one by one'] : describeCode(codeOf?.(name))),
  ];
}
