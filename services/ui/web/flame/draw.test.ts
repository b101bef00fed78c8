import { expect, test } from 'vitest';
import { windowOf } from './blocks';
import { type ColorBy, changesOf, ofChange, palette } from './colors';
import { fillLine } from './draw';
import type { FlameGraph } from './graph';
import { svg } from './picture';
import { search } from './search';
import { graphOf, type Stacks } from './stacks.fixture';

const WIDTH = 1000;

/** `main` with equal callees, which sort by their number. */
function callees(count: number, name = (_: number) => 'f'): Stacks {
  return Object.fromEntries(
    Array.from({ length: count }, (_, i) => [`main;${name(i)}${String(i).padStart(5, '0')}`, 1]),
  );
}

/** The pixels of the callees' level. */
function row(graph: FlameGraph, by: ColorBy, text = '', density = 1) {
  const colors = palette(graph, by, 'light');
  const line = new Uint32Array(WIDTH * density);
  const viewport = { graph, window: windowOf(graph, 0), width: WIDTH, density };
  fillLine({ ...viewport, palette: colors, found: search(graph, text) }, 2, line);
  const where = (color: number) => [...line.keys()].filter((pixel) => line[pixel] === color);
  return { line, colors, where };
}

test.each([
  [2000, 'f00000', 1, [0]],
  [2000, 'f01001', 1, [500]],
  [2000, 'f01999', 1, [999]],
  [2000, 'f01001', 2, [1001]],
  [2000, 'f001..', 1, Array.from({ length: 50 }, (_, i) => 50 + i)],
  [20_000, 'f12345', 1, [617]],
])('among %i callees, %s at density %i marks only its own pixels', (count, text, density, pixels) => {
  const { colors, where } = row(graphOf(callees(count)), 'package', text, density);
  expect(where(colors.match)).toEqual(pixels);
  expect(where(colors.dimmed)).toHaveLength(WIDTH * density - pixels.length);
});

test('a match is visible whatever the widths of its neighbours', () => {
  const widths = [1, 160, 3, 149, 150, 20, 151, 99, 1, 1, 260, 70];
  const stacks = Object.fromEntries(widths.map((width, i) => [`main;f${String(i).padStart(2, '0')}`, width]));
  // A pixel is worth 100.
  const graph = graphOf({ ...stacks, 'main;rest': 100_000 - 1065 });
  for (const stack of Object.keys(stacks)) {
    const { colors, where } = row(graph, 'package', stack.slice('main;'.length));
    expect(where(colors.match).length, stack).toBeGreaterThanOrEqual(1);
    expect(where(colors.match).length, stack).toBeLessThanOrEqual(2);
  }
});

test('a moved line and the change of all functions have no colour', () => {
  const graph = graphOf({ 'main;a (x.py:1)': 10, 'main;b': 10 }, { 'main;a (x.py:2)': 20, 'main;b': 40 });
  const changeOf = changesOf({ ...graph, loadFactor: 2 });
  // The nodes are the root, main, both lines of a, and b.
  expect([2, 3, 4].map((node) => changeOf(node))).toEqual([0, 0, 0.5]);
});

test('a pixel of a difference has the change of the frames in it', () => {
  const graph = graphOf(callees(2000), { ...callees(2000), 'main;f00000': 2 });
  const { line, where } = row({ ...graph, loadFactor: 1 }, 'difference');
  // The first pixel holds two callees: 2 became 3.
  expect(line[0]).toBe(ofChange(1 / 3, 'light'));
  expect(where(ofChange(0, 'light'))).toHaveLength(WIDTH - 1);
});

test('narrow frames have the colours of their packages', () => {
  const graph = graphOf(callees(4000, (i) => (i < 1000 ? 'bytes.f' : 'sort.f')));
  const { line, where } = row(graph, 'package');
  expect([where(line[0] ?? 0).length, where(line[WIDTH - 1] ?? 0).length]).toEqual([250, 750]);
});

test('a picture has a block for each pixel of narrow frames', async () => {
  const options = {
    width: WIDTH,
    colorBy: 'package',
    scheme: 'light',
    upwards: false,
    focus: 0,
    found: undefined,
    heading: [],
    describe: String,
  } as const;
  const picture = await svg(graphOf(callees(8000)), options).text();
  expect(picture.match(/<rect x="\d+" y="40" width="1"/g)).toHaveLength(WIDTH);
});
