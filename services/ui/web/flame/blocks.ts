/** Divides a level of a flame graph into the blocks that are drawn: wide frames, and the narrow frames of each pixel. */

import type { FlameGraph } from './graph';

export interface Window {
  /** The values at the left and the right edge. */
  from: number;
  to: number;
}

/** The window that a node fills. */
export function windowOf(graph: FlameGraph, node: number): Window {
  const from = graph.x[node] ?? 0;
  return { from, to: from + (graph.value[node] || 1) };
}

export interface Viewport {
  graph: FlameGraph;
  window: Window;
  width: number;
  /** Pixels of the picture for each pixel of the page. */
  density: number;
}

/** Narrower frames, in pixels of the page, have no gap and may share a pixel. */
const NARROW = 1.5;

/** The first node in `[low, high)` that ends after `value`. */
export function firstEndingAfter({ x, value: values }: FlameGraph, value: number, low: number, high: number): number {
  // Doubling steps come first: while drawing, the node is mostly near.
  for (let step = 1; low + step < high; step *= 2) {
    const last = low + step - 1;
    if ((x[last] ?? 0) + (values[last] ?? 0) > value) {
      high = last;
      break;
    }
    low += step;
  }
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((x[middle] ?? 0) + (values[middle] ?? 0) > value) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Gets the nodes `[first, end)` and their pixels `[left, right)` of the picture. A wide block has one node. */
type Visitor = (first: number, end: number, left: number, right: number, wide: boolean) => void;

/** Visits the visible blocks of a level from left to right. A narrow frame belongs to the pixel that holds its middle. */
export function forEachBlock({ graph, window, width, density }: Viewport, level: number, visit: Visitor) {
  const { x, value } = graph;
  const across = Math.max(1, Math.round(width * density));
  const scale = across / (window.to - window.from || 1);
  const at = (node: number, share: number) => ((x[node] ?? 0) - window.from + (value[node] ?? 0) * share) * scale;
  const isWide = (node: number) => (value[node] ?? 0) * scale >= NARROW * density;
  const last = graph.levels[level + 1] ?? 0;
  let node = firstEndingAfter(graph, window.from, graph.levels[level] ?? 0, last);
  // The first pixel that no block has taken.
  let free = 0;
  while (node < last && at(node, 0) < across) {
    const wide = isWide(node);
    let end = node + 1;
    let left = Math.max(free, Math.round(at(node, 0)));
    if (wide) {
      free = Math.max(left + 1, Math.round(Math.min(across, at(node, 1)) - density));
    } else {
      const pixel = Math.min(across - 1, Math.max(0, Math.floor(at(node, 0.5))));
      end = firstEndingAfter(graph, window.from + (pixel + 1) / scale, end, last);
      if (end < last && !isWide(end) && at(end, 0.5) < pixel + 1) end += 1;
      left = Math.min(left, pixel);
      free = Math.max(pixel + 1, Math.round(at(end - 1, 1)));
    }
    visit(node, end, Math.min(left, across - 1), Math.min(free, across), wide);
    node = end;
  }
}
