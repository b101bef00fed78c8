/** Finding functions by name in a flame graph. */

import type { FlameGraph } from './graph';
import { functionOf } from './names';

export interface Found {
  /** For each node how many before it match; one entry more than nodes. */
  before: Uint32Array;
  /** Nodes that match, from the root on. */
  nodes: Uint32Array;
  /** The value of all stacks that hold a match; nested matches count once. */
  value: number;
}

/** Matches names that contain the text, or that it matches as a regular expression. Only a text with capitals has case. */
export function pattern(text: string): (name: string) => boolean {
  const flags = /[A-Z]/.test(text) ? '' : 'i';
  const literal = new RegExp(escaped(text), flags);
  try {
    const expression = new RegExp(text, flags);
    return (name) => literal.test(name) || expression.test(name);
  } catch {
    return (name) => literal.test(name);
  }
}

/** The regular expression that matches a text literally. */
export function escaped(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
}

/** Matches the frames that a search finds, with or without their lines. An empty search has no matcher. */
export function matcherOf(text: string): ((frame: string) => boolean) | undefined {
  if (text.trim() === '') return undefined;
  const matches = pattern(text.trim());
  return (frame) => matches(frame) || matches(functionOf(frame));
}

export function search(graph: FlameGraph, text: string): Found | undefined {
  const matches = matcherOf(text);
  if (!matches) return undefined;
  const named = graph.names.map(matches);
  const count = graph.value.length;
  const before = new Uint32Array(count + 1);
  const covered = new Uint8Array(count);
  let value = 0;
  for (let node = 0; node < count; node += 1) {
    // The root stands for everything and is no function.
    const hit = node > 0 && named[graph.name[node] ?? 0] === true;
    const above = node > 0 && covered[graph.parent[node] ?? 0] === 1;
    if (hit && !above) value += graph.value[node] ?? 0;
    covered[node] = hit || above ? 1 : 0;
    before[node + 1] = (before[node] ?? 0) + (hit ? 1 : 0);
  }
  const nodes = new Uint32Array(before[count] ?? 0);
  for (let node = 0; node < count; node += 1) {
    const index = before[node] ?? 0;
    if ((before[node + 1] ?? 0) > index) nodes[index] = node;
  }
  return { before, nodes, value };
}
