/** The stacks of flame graphs as files. Long ones are made of parts: a string has a greatest length. */

import type { Unit } from '../query/units';
import { children, type FlameGraph, levelOf, nameOf } from './graph';

const PART = 64 * 1024;

const withoutSeparators = (name: string) => name.replaceAll(';', ':').replace(/[\r\n]/g, ' ');

/** `root;…;leaf value` on each line, as `flamegraph.pl` and others read it. A mark becomes the root of all stacks. */
export function collapsed(graph: FlameGraph, mark?: string): string[] {
  const root = mark ? `${withoutSeparators(mark)};` : '';
  const parts: string[] = [];
  let part = '';
  const path: string[] = [];
  let sum = 0;
  const visit = (start: number) => {
    const todo: number[] = [start];
    while (todo.length > 0) {
      const node = todo.pop() ?? 0;
      path.length = levelOf(graph, node) - 1;
      path.push(withoutSeparators(nameOf(graph, node)));
      // Readers expect whole numbers. Rounding the running sum keeps the total.
      const before = Math.round(sum);
      sum += graph.self[node] ?? 0;
      const self = Math.round(sum) - before;
      if (self > 0) part += `${root}${path.join(';')} ${self}\n`;
      if (part.length > PART) {
        parts.push(part);
        part = '';
      }
      const [first, end] = children(graph, node);
      for (let child = end - 1; child >= first; child -= 1) todo.push(child);
    }
  };
  const [first, end] = children(graph, 0);
  for (let child = first; child < end; child += 1) visit(child);
  parts.push(part);
  return parts;
}

const SPEEDSCOPE_UNITS = { time: 'nanoseconds', bytes: 'bytes', count: 'none' };

export function speedscope(graph: FlameGraph, name: string, unit: Unit): string[] {
  const samples: string[] = [];
  const weights: number[] = [];
  for (let node = 1; node < graph.value.length; node += 1) {
    const self = graph.self[node] ?? 0;
    if (self === 0) continue;
    const stack: number[] = [];
    for (let at = node; at > 0; at = graph.parent[at] ?? 0) stack.push(graph.name[at] ?? 0);
    samples.push(`[${stack.reverse().join(',')}]`);
    weights.push(self * unit.factor);
  }
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  const parts = [
    `{"$schema":"https://www.speedscope.app/file-format-schema.json","exporter":"flamestore","name":${JSON.stringify(name)},`,
    `"shared":{"frames":${JSON.stringify(graph.names.map((frame) => ({ name: frame })))}},`,
    `"profiles":[{"type":"sampled","name":${JSON.stringify(name)},"unit":"${SPEEDSCOPE_UNITS[unit.kind]}",`,
    `"startValue":0,"endValue":${total},"weights":${JSON.stringify(weights)},"samples":[`,
  ];
  for (let at = 0; at < samples.length; at += 1000) {
    parts.push(`${at > 0 ? ',' : ''}${samples.slice(at, at + 1000).join(',')}`);
  }
  parts.push(']}]}');
  return parts;
}
