/** Flame graphs as files. Long ones are made of parts: a string has a greatest length. */

import type { Unit } from '../query/units';
import { forEachBlock, windowOf } from './blocks';
import { type ColorBy, css, palette, type Scheme } from './colors';
import { contentHeight, draw, ROW, type Scene } from './draw';
import { children, type FlameGraph, levelOf, nameOf } from './graph';
import { labelOf } from './label';

const PART = 64 * 1024;
const CHAR_WIDTH = 7.23;

/** `root;…;leaf value` on each line, as `flamegraph.pl` and others read it. */
export function collapsed(graph: FlameGraph): string[] {
  const parts: string[] = [];
  let part = '';
  const path: string[] = [];
  const visit = (start: number) => {
    const todo: number[] = [start];
    while (todo.length > 0) {
      const node = todo.pop() ?? 0;
      path.length = levelOf(graph, node) - 1;
      path.push(nameOf(graph, node).replaceAll(';', ':').replaceAll('\n', ' '));
      const self = graph.self[node] ?? 0;
      if (self > 0) part += `${path.join(';')} ${self}\n`;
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

export interface PictureOptions {
  width: number;
  colorBy: ColorBy;
  scheme: Scheme;
  upwards: boolean;
  /** The node that fills the width. */
  focus: number;
}

function xml(text: string): string {
  // Control characters cannot stand in XML at all.
  const allowed = [...text].map((c) => (c < ' ' ? ' ' : c)).join('');
  return allowed.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;');
}

export function svg(graph: FlameGraph, options: PictureOptions): string[] {
  const { width, focus, upwards } = options;
  const colors = palette(graph, options.colorBy, options.scheme);
  const height = contentHeight(graph);
  const viewport = { graph, window: windowOf(graph, focus), width, density: 1 };
  const parts = [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" font-family="monospace" font-size="12">`,
  ];
  for (let level = 0; level < graph.levels.length - 1; level += 1) {
    const y = upwards ? height - (level + 1) * ROW : level * ROW;
    forEachBlock(viewport, level, (first, end, left, right) => {
      const name = first === 0 ? 'total' : nameOf(graph, first);
      const title = end - first > 1 ? `${end - first} frames` : `${xml(name)}: ${graph.value[first]}`;
      const room = Math.floor((right - left - 8) / CHAR_WIDTH);
      const text = room >= 3 ? `<text x="${left + 4}" y="${y + 14}">${xml(labelOf(graph, first, room))}</text>` : '';
      parts.push(
        `<g><title>${title}</title><rect x="${left}" y="${y}" width="${right - left}" ` +
          `height="${ROW - 1}" fill="${css(colors.of(first, end))}"/>${text}</g>`,
      );
    });
  }
  parts.push('</svg>');
  return parts;
}

/** The whole graph as a picture, as far as browsers can make one. */
export async function png(graph: FlameGraph, options: PictureOptions, background: string): Promise<Blob> {
  const canvas = document.createElement('canvas');
  const height = Math.min(contentHeight(graph), 16_000);
  canvas.width = options.width;
  canvas.height = height;
  const context = canvas.getContext('2d');
  if (!context) throw new Error('This browser cannot draw on a canvas.');
  context.font = '12px monospace';
  const scene: Scene = {
    graph,
    window: windowOf(graph, options.focus),
    width: options.width,
    height,
    density: 1,
    scrollTop: 0,
    upwards: options.upwards,
    palette: palette(graph, options.colorBy, options.scheme),
    found: undefined,
    selected: undefined,
    hovered: undefined,
    outline: '#000000',
    charWidth: context.measureText('mmmmmmmmmm').width / 10,
  };
  draw(context, scene);
  context.globalCompositeOperation = 'destination-over';
  context.fillStyle = background;
  context.fillRect(0, 0, options.width, height);
  return new Promise((done, failed) => {
    canvas.toBlob(
      (blob) => (blob ? done(blob) : failed(new Error('The picture is too large for this browser.'))),
      'image/png',
    );
  });
}
