/** Flame graphs as pictures, with a heading and the matches of a search. */

import { forEachBlock, windowOf } from './blocks';
import { type ColorBy, css, palette, type Scheme } from './colors';
import { contentHeight, ROW } from './draw';
import type { FlameGraph } from './graph';
import { labelOf } from './label';
import type { Found } from './search';

const CHAR_WIDTH = 7.23;
/** Browsers make no higher canvas. */
const MAX_PNG_HEIGHT = 16_000;
const COLORS = {
  light: { background: '#ffffff', text: '#10151c' },
  dark: { background: '#1a1e25', text: '#e6e9ee' },
};

export interface PictureOptions {
  width: number;
  colorBy: ColorBy;
  scheme: Scheme;
  upwards: boolean;
  /** The node that fills the width. */
  focus: number;
  found: Found | undefined;
  /** The lines above the graph. The first one is the title. */
  heading: readonly string[];
  /** The tooltip of a frame. */
  describe(node: number): string;
}

function xml(text: string): string {
  // These characters cannot stand in XML at all.
  const allowed = [...text].map((c) => (c < ' ' || c === '\ufffe' || c === '\uffff' ? ' ' : c)).join('');
  return allowed.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;');
}

function frames(graph: FlameGraph, options: PictureOptions): string[] {
  const { width, focus, upwards, found, scheme } = options;
  const colors = palette(graph, options.colorBy, scheme);
  const viewport = { graph, window: windowOf(graph, focus), width, density: 1 };
  const parts: string[] = [];
  for (let level = 0; level < graph.levels.length - 1; level += 1) {
    const y = upwards ? contentHeight(graph) - (level + 1) * ROW : level * ROW;
    forEachBlock(viewport, level, (first, end, left, right) => {
      const title = end - first > 1 ? `${end - first} frames` : xml(options.describe(first));
      const isDimmed = found !== undefined && found.before[end] === found.before[first];
      const color = !found ? colors.of(first, end) : isDimmed ? colors.dimmed : colors.match;
      const room = Math.floor((right - left - 8) / CHAR_WIDTH);
      const faint = isDimmed ? ` fill="${COLORS[scheme].text}" opacity="0.55"` : '';
      const text =
        room >= 3 ? `<text x="${left + 4}" y="${y + 14}"${faint}>${xml(labelOf(graph, first, room))}</text>` : '';
      parts.push(
        `<g><title>${title}</title><rect x="${left}" y="${y}" width="${right - left}" ` +
          `height="${ROW - 1}" fill="${css(color)}"/>${text}</g>`,
      );
    });
  }
  return parts;
}

export function svg(graph: FlameGraph, options: PictureOptions): Blob {
  const { width, heading } = options;
  const { background, text } = COLORS[options.scheme];
  const top = (heading.length + 0.5) * ROW;
  const line = (words: string, at: number) =>
    `<text x="4" y="${(at + 1) * ROW - 2}" fill="${text}"${at === 0 ? ' font-weight="bold"' : ''}>${xml(words)}</text>`;
  const parts = [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${top + contentHeight(graph)}" `,
    `font-family="monospace" font-size="12"><title>${xml(heading[0] ?? '')}</title>`,
    `<rect width="100%" height="100%" fill="${background}"/>`,
    ...heading.map(line),
    `<g transform="translate(0 ${top})">`,
    ...frames(graph, options),
    '</g></svg>',
  ];
  return new Blob(parts, { type: 'image/svg+xml' });
}

/** The SVG in pixels, as far as browsers can draw it. */
export async function png(graph: FlameGraph, options: PictureOptions): Promise<Blob> {
  const image = new Image();
  image.src = URL.createObjectURL(svg(graph, options));
  await image.decode().finally(() => URL.revokeObjectURL(image.src));
  const canvas = document.createElement('canvas');
  canvas.width = image.width;
  canvas.height = Math.min(image.height, MAX_PNG_HEIGHT);
  const context = canvas.getContext('2d');
  if (!context) throw new Error('This browser cannot draw on a canvas.');
  context.drawImage(image, 0, 0);
  return new Promise((done, failed) => {
    canvas.toBlob(
      (blob) => (blob ? done(blob) : failed(new Error('The picture is too large for this browser.'))),
      'image/png',
    );
  });
}
