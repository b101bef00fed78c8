/** Draws the visible part of a flame graph. Frames that share a pixel are drawn as one. */

import { firstEndingAfter, forEachBlock, type Viewport } from './blocks';
import type { Palette } from './colors';
import type { FlameGraph } from './graph';
import { labelOf } from './label';
import type { Found } from './search';

export const ROW = 20;
const GAP = 1;
const PADDING = 5;

export interface Scene extends Viewport {
  height: number;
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

/** Colours the pixels of a level, and finds its wide frames. A pixel with a match has the colour of matches. */
export function fillLine(
  scene: Viewport & Pick<Scene, 'found' | 'palette'>,
  level: number,
  line: Uint32Array,
  frames: Wide[] = [],
): number {
  const { found, palette, density } = scene;
  let drawn = 0;
  forEachBlock(scene, level, (first, end, left, right, wide) => {
    const hit = found !== undefined && (found.before[end] ?? 0) > (found.before[first] ?? 0);
    const color = !found ? palette.of(first, end) : hit ? palette.match : palette.dimmed;
    line.fill(color, found && line[left] === palette.match ? left + 1 : left, right);
    const dimmed = found !== undefined && !hit;
    if (wide) frames.push({ node: first, x: left / density, width: (right - left) / density, dimmed });
    drawn += 1;
  });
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
  ctx.fillText(labelOf(scene.graph, node, room), x + PADDING, top + (ROW - GAP) / 2 + 0.5);
  ctx.globalAlpha = 1;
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
