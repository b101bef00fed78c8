/** Colours of frames. All of them carry dark text. */

import { firstEndingAfter } from './blocks';
import { type FlameGraph, nameOf, TRUNCATED } from './graph';
import { type CodeOf, isBesideOwnCode, type Kind } from './kinds';
import { functionOf, packageOf } from './names';

/** A function colours by the kind of code. */
export type ColorBy = 'package' | 'value' | 'difference' | CodeOf;
export type Scheme = 'light' | 'dark';

/** Without orange, which means growth. */
const HUES = [205, 115, 160, 265, 65, 335, 185, 90, 225, 172, 140, 300];

/** A colour as a pixel of a canvas has it: from the lowest byte on red, green, blue and opacity. */
export type Color = number;

function rgb(red: number, green: number, blue: number): Color {
  return ((255 << 24) | (Math.round(blue) << 16) | (Math.round(green) << 8) | Math.round(red)) >>> 0;
}

/** Hue in degrees, saturation and lightness in per cent. */
function hsl(hue: number, saturation: number, lightness: number): Color {
  const s = saturation / 100;
  const l = lightness / 100;
  const channel = (n: number) => {
    const k = (n + hue / 30) % 12;
    return 255 * (l - s * Math.min(l, 1 - l) * Math.max(-1, Math.min(k - 3, 9 - k, 1)));
  };
  return rgb(channel(0), channel(8), channel(4));
}

export function css(color: Color): string {
  const hex = (shift: number) => ((color >>> shift) & 255).toString(16).padStart(2, '0');
  return `#${hex(0)}${hex(8)}${hex(16)}`;
}

const NEUTRAL = { light: rgb(213, 218, 225), dark: rgb(143, 153, 168) };
const DIMMED = { light: rgb(230, 233, 238), dark: rgb(57, 64, 75) };
const MATCH = rgb(255, 209, 46);

function hash(text: string): number {
  let h = 2166136261;
  for (let i = 0; i < text.length; i += 1) h = Math.imul(h ^ text.charCodeAt(i), 16777619);
  return h >>> 0;
}

function ofPackage(name: string, scheme: Scheme): Color {
  const h = hash(packageOf(name));
  const hue = HUES[h % HUES.length] ?? 0;
  const step = (h >>> 8) % 3;
  return scheme === 'light' ? hsl(hue, 62, 70 + step * 4) : hsl(hue, 42, 58 + step * 4);
}

/** Hue, saturation and lightness. Own code is the strongest, and the runtime is grey. */
const OF_KINDS: Record<Scheme, Record<Kind, readonly [number, number, number]>> = {
  light: {
    own: [254, 85, 80],
    dependency: [174, 48, 68],
    'standard-library': [84, 38, 79],
    runtime: [220, 10, 77],
    unknown: [36, 45, 78],
  },
  dark: {
    own: [254, 80, 76],
    dependency: [174, 38, 54],
    'standard-library': [84, 22, 62],
    runtime: [220, 8, 56],
    unknown: [36, 28, 60],
  },
};

/** `shade` is from -1 to 1. */
export function ofKind(kind: Kind | undefined, scheme: Scheme, shade = 0): Color {
  if (!kind) return NEUTRAL[scheme];
  const [hue, saturation, lightness] = OF_KINDS[scheme][kind];
  return hsl(hue, saturation, lightness + 4 * shade);
}

/** From pale to strong, by the share of the total. */
function ofShare(share: number, scheme: Scheme): Color {
  const strength = Math.min(1, Math.sqrt(share));
  const light = scheme === 'light' ? 90 - strength * 32 : 78 - strength * 20;
  return hsl(225 + strength * 45, 50 + strength * 30, light + strength * 12);
}

/** Blue shrank, orange grew: told apart with every kind of colour vision. `change` is from -1 (gone) to 1 (new). */
export function ofChange(change: number, scheme: Scheme): Color {
  const strength = Math.min(1, Math.abs(change)) ** 0.7;
  if (strength < 0.02) return NEUTRAL[scheme];
  const light = scheme === 'light' ? 86 - strength * 24 : 60 + strength * 6;
  return change > 0 ? hsl(22, strength * 90, light) : hsl(212, strength * 80, light);
}

/** For each node, the values of all nodes that have its path if lines are left out. A moved line is then no change. */
function withoutLines(graph: FlameGraph, sides: Float64Array[]): Float64Array[] {
  const functions = graph.names.map(functionOf);
  if (functions.every((name, id) => name === graph.names[id])) return sides;
  const paths = new Map<string, number>();
  const first = new Uint32Array(graph.value.length);
  for (let node = 1; node < first.length; node += 1) {
    const path = `${first[graph.parent[node] ?? 0]} ${functions[graph.name[node] ?? 0]}`;
    if (!paths.has(path)) paths.set(path, node);
    first[node] = paths.get(path) ?? node;
  }
  return sides.map((values) => {
    const sums = new Float64Array(values.length);
    for (const [node, into] of first.entries()) sums[into] = (sums[into] ?? 0) + (values[node] ?? 0);
    return values.map((_, node) => sums[first[node] ?? 0] ?? 0);
  });
}

/**
 * Returns the change of the nodes `[first, end)`. Code that kept its cost is unchanged, and so is code that followed the
 * load. Without a known load, the shares of the totals are compared.
 */
export function changesOf(graph: FlameGraph): (first: number, end?: number) => number {
  const d = graph.difference;
  if (!d) return () => 0;
  const [lefts, rights] = withoutLines(graph, [d.left, d.right]);
  const factors = graph.loadFactor ? [1, graph.loadFactor] : [d.rightTotal / (d.leftTotal || 1) || 1];
  const lowest = Math.min(...factors);
  const highest = Math.max(...factors);
  return (first, end = first + 1) => {
    let left = 0;
    let right = 0;
    for (let node = first; node < end; node += 1) {
      left += lefts?.[node] ?? 0;
      right += rights?.[node] ?? 0;
    }
    const expected = Math.min(Math.max(right, left * lowest), left * highest);
    return (right - expected) / (Math.max(expected, right) || 1);
  };
}

export interface Palette {
  /** The colour of the nodes `[first, end)` of a level, which share a block. */
  of(first: number, end: number): Color;
  dimmed: Color;
  match: Color;
}

export function palette(graph: FlameGraph, by: ColorBy, scheme: Scheme): Palette {
  const changeOf = changesOf(graph);
  const cached: (Color | undefined)[] = [];
  // The packages of a kind differ in their shade.
  const ofName = (name: string) =>
    typeof by === 'function'
      ? ofKind(by(name)?.kind, scheme, (hash(packageOf(name)) % 3) - 1)
      : ofPackage(name, scheme);
  const byName = (node: number) => {
    if (graph.folds?.has(node)) return NEUTRAL[scheme];
    const id = graph.name[node] ?? 0;
    const found = cached[id];
    if (found) return found;
    const name = nameOf(graph, node);
    const color = node === 0 || name === TRUNCATED || isBesideOwnCode(name) ? NEUTRAL[scheme] : ofName(name);
    cached[id] = color;
    return color;
  };
  const middle = (first: number, end: number) => {
    const last = end - 1;
    const right = (graph.x[last] ?? 0) + (graph.value[last] ?? 0);
    return firstEndingAfter(graph, ((graph.x[first] ?? 0) + right) / 2, first, last);
  };
  const of = {
    package: (first: number, end: number) => byName(middle(first, end)),
    value: (first: number, end: number) => ofShare((graph.value[middle(first, end)] ?? 0) / (graph.total || 1), scheme),
    difference: (first: number, end: number) => ofChange(changeOf(first, end), scheme),
  }[typeof by === 'function' ? 'package' : by];
  return { of, dimmed: DIMMED[scheme], match: MATCH };
}
