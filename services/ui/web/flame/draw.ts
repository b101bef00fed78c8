/** Draws the visible part of a flame graph. The cost depends on the pixels, not on the nodes. */

import type { Palette } from './colors';
import { type FlameGraph, nameOf } from './graph';
import { shorterNames } from './names';
import type { Found } from './search';

export const ROW = 20;
const GAP = 1;
/** Narrower frames are drawn together as one. */
const NARROW = 1.5;
const PADDING = 5;

export interface Window {
  /** The values at the left and the right edge. */
  from: number;
  to: number;
}

export interface Scene {
  graph: FlameGraph;
  window: Window;
  width: number;
  height: number;
  /** Pixels of the canvas for each pixel of the page. */
  density: number;
  scrollTop: number;
  /** Root at the bottom, as a flame; else at the top, as an icicle. */
  upwards: boolean;
  palette: Palette;
  found: Found | undefined;
  selected: number | undefined;
  hovered: number | undefined;
  outline: string;
  charWidth: number;
}

export function contentHeight(graph: FlameGraph): number {
  return (graph.levels.length - 1) * ROW;
}

function rowTop(scene: Scene, level: number): number {
  const content = contentHeight(scene.graph);
  return (scene.upwards ? content - (level + 1) * ROW : level * ROW) - scene.scrollTop;
}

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

/** A frame that is wide enough for a name or an outline. */
interface Wide {
  node: number;
  x: number;
  width: number;
  dimmed: boolean;
}

/**
 * Returns how many rectangles were drawn. Each level is first a line of single pixels in `strip`, and then stretched to its
 * height: that costs a fraction of what filling each rectangle would, also on screens with many pixels.
 */
export function draw(ctx: CanvasRenderingContext2D, scene: Scene, strip = newStrip()): number {
  const { graph, width, height, density } = scene;
  const levels: { top: number; frames: Wide[] }[] = [];
  const across = Math.max(1, Math.round(width * density));
  const lines = new ImageData(across, Math.ceil(height / ROW) + 1);
  const pixels = new Uint32Array(lines.data.buffer);
  let drawn = 0;
  for (let level = 0; level < graph.levels.length - 1; level += 1) {
    const top = rowTop(scene, level);
    if (top + ROW <= 0 || top >= height) continue;
    const frames: Wide[] = [];
    const start = levels.length * across;
    drawn += fillLine(scene, level, pixels.subarray(start, start + across), frames);
    levels.push({ top, frames });
  }
  const { canvas } = strip;
  if (canvas.width !== lines.width || canvas.height !== lines.height) {
    canvas.width = lines.width;
    canvas.height = lines.height;
  }
  strip.putImageData(lines, 0, 0);
  ctx.clearRect(0, 0, width, height);
  ctx.imageSmoothingEnabled = false;
  for (const [line, { top }] of levels.entries()) ctx.drawImage(canvas, 0, line, across, 1, 0, top, width, ROW - GAP);
  ctx.textBaseline = 'middle';
  for (const { top, frames } of levels) {
    for (const { node, x, width, dimmed } of frames) {
      if (node === scene.selected || node === scene.hovered) frame(ctx, scene, node === scene.selected, x, top, width);
      label(ctx, scene, node, x, top, width, dimmed);
    }
  }
  return drawn;
}

/** A canvas for the lines of {@link draw}, which can be used again. */
export function newStrip(): CanvasRenderingContext2D {
  const strip = document.createElement('canvas').getContext('2d');
  if (!strip) throw new Error('This browser cannot draw on a canvas.');
  return strip;
}

/** Colours the pixels of a level, and finds its wide frames. */
function fillLine(scene: Scene, level: number, line: Uint32Array, frames: Wide[]): number {
  const { graph, window, width, found, palette, density } = scene;
  const { x: starts, value: values } = graph;
  const scale = width / (window.to - window.from || 1);
  const end = graph.levels[level + 1] ?? 0;
  let node = firstEndingAfter(graph, window.from, graph.levels[level] ?? 0, end);
  let drawn = 0;
  while (node < end) {
    const left = ((starts[node] ?? 0) - window.from) * scale;
    if (left >= width) break;
    let right = left + (values[node] ?? 0) * scale;
    let next = node + 1;
    const wide = right - left >= NARROW;
    if (!wide) {
      // Goes on a pixel at a time until a wide frame or a gap comes.
      while (next < end) {
        next = firstEndingAfter(graph, window.from + (right + 0.5) / scale, next, end);
        const x = ((starts[next] ?? 0) - window.from) * scale;
        const w = (values[next] ?? 0) * scale;
        if (next >= end || w >= NARROW || x > right + 1) break;
        right = Math.max(right, x + w);
        next += 1;
      }
    }
    const hit = found !== undefined && (found.before[next] ?? 0) > (found.before[node] ?? 0);
    const color = !found ? palette.of(node) : hit ? palette.match : palette.dimmed;
    const x = Math.max(0, left);
    const w = Math.max(1, Math.min(width, right) - x - (wide ? GAP : 0));
    const from = Math.round(x * density);
    line.fill(color, from, Math.max(from + 1, Math.round((x + w) * density)));
    if (wide) frames.push({ node, x, width: w, dimmed: found !== undefined && !hit });
    drawn += 1;
    node = next;
  }
  return drawn;
}

function frame(ctx: CanvasRenderingContext2D, scene: Scene, strong: boolean, x: number, top: number, w: number) {
  ctx.strokeStyle = scene.outline;
  ctx.lineWidth = strong ? 2 : 1;
  const inset = ctx.lineWidth / 2;
  ctx.strokeRect(x + inset, top + inset, Math.max(0, w - 2 * inset), ROW - GAP - 2 * inset);
}

function label(
  ctx: CanvasRenderingContext2D,
  scene: Scene,
  node: number,
  x: number,
  top: number,
  w: number,
  dimmed: boolean,
) {
  const room = Math.floor((w - 2 * PADDING) / scene.charWidth);
  if (room < 3) return;
  ctx.fillStyle = dimmed ? scene.outline : '#10151c';
  ctx.globalAlpha = dimmed ? 0.55 : 1;
  ctx.fillText(longestFitting(nameOf(scene.graph, node), room), x + PADDING, top + (ROW - GAP) / 2 + 0.5);
  ctx.globalAlpha = 1;
}

/** The longest form of a name that has room, or the beginning of the shortest. */
export function longestFitting(name: string, room: number): string {
  if (name.length <= room) return name;
  const shorter = shorterNames(name);
  const found = shorter.find((form) => form.length <= room);
  return found ?? `${(shorter.at(-1) ?? name).slice(0, Math.max(1, room - 1))}…`;
}

/** The node at a position on the canvas. */
export function nodeUnder(scene: Scene, x: number, y: number): number | undefined {
  const { graph, window } = scene;
  const row = Math.floor((y + scene.scrollTop) / ROW);
  const level = scene.upwards ? graph.levels.length - 2 - row : row;
  if (level < 0 || level >= graph.levels.length - 1) return undefined;
  const value = window.from + (x / scene.width) * (window.to - window.from);
  const end = graph.levels[level + 1] ?? 0;
  const node = firstEndingAfter(graph, value, graph.levels[level] ?? 0, end);
  return node < end && (graph.x[node] ?? 0) <= value ? node : undefined;
}
