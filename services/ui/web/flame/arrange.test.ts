import { expect, test } from 'vitest';
import { type Arrangement, arranged } from './arrange';
import { functionsOf } from './functions';
import { children, type FlameGraph, fromLevels, nameOf, nodeAt, truncatedBelow, weighted } from './graph';
import { inverted } from './invert';
import { layOut, treeOf } from './layout';
import { codeOf, graphOf, type Stacks, stacksOf } from './stacks.fixture';
import { sequence, synthetic } from './synthetic';
import { againstOthers } from './usual';

const arrange = (graph: FlameGraph, changes: Partial<Arrangement>) =>
  arranged(graph, { inverted: false, collapse: [], order: 'name', ...changes });

/** The children of a path as `name value at x`. */
function below(graph: FlameGraph, ...path: string[]): string[] {
  const [first, end] = children(graph, nodeAt(graph, path));
  const nodes = Array.from({ length: end - first }, (_, i) => first + i);
  return nodes.map((node) => `${nameOf(graph, node)} ${graph.value[node]} at ${graph.x[node]}`);
}

const SHOP = { main: 5, 'main;load;malloc': 30, 'main;load': 10, 'main;save;malloc': 20, 'main;save;write': 35 };

test('the inverted tree begins with the self value of each function, and goes on with its callers', () => {
  const graph = arrange(graphOf(SHOP), { inverted: true, order: 'heaviest' });
  expect(graph.total).toBe(100);
  expect(below(graph)).toEqual(['malloc 50 at 0', 'write 35 at 50', 'load 10 at 85', 'main 5 at 95']);
  expect(below(graph, 'malloc')).toEqual(['load 30 at 0', 'save 20 at 30']);
  expect(below(graph, 'malloc', 'save')).toEqual(['main 20 at 30']);
});

test('heaviest first orders every level, with ties by name and truncated frames last', () => {
  const graph = arrange(graphOf({ 'a;x': 1, 'a;y': 2, b: 7, c: 3, other: 9 }), { order: 'heaviest' });
  expect(below(graph)).toEqual(['b 7 at 0', 'a 3 at 7', 'c 3 at 10', 'other 9 at 13']);
  expect(below(graph, 'a')).toEqual(['y 2 at 7', 'x 1 at 9']);
  expect([truncatedBelow(graph, 0), truncatedBelow(graph, nodeAt(graph, ['a']))]).toEqual([9, 0]);
});

test('recursion collapses into the outermost call', () => {
  const graph = graphOf({ 'm;a;a;a;x': 1, 'm;a;x': 2, 'm;a;a': 4, 'm;a;b;a;x': 8, 'm;a;b;a;b': 16 });
  expect(stacksOf(arrange(graph, { collapse: ['direct'] }))).toEqual({
    'm;a': 4,
    'm;a;x': 3,
    'm;a;b;a;x': 8,
    'm;a;b;a;b': 16,
  });
  expect(stacksOf(arrange(graph, { collapse: ['recursion'] }))).toEqual({ 'm;a': 4, 'm;a;x': 11, 'm;a;b': 16 });
});

test('a library collapses into the frame that enters it, and its callbacks stay', () => {
  const graph = graphOf({
    'shop.Load;encoding/json.Unmarshal;encoding/json.(*state).value': 1,
    'shop.Load;encoding/json.Unmarshal;encoding/json.(*state).array;runtime.newobject;runtime.mallocgc': 2,
    'shop.Load;encoding/json.Unmarshal;encoding/json.(*state).value;shop.(*Item).UnmarshalJSON': 4,
    'shop.Load;encoding/json.Unmarshal;encoding/json.(*state).value;other': 8,
  });
  expect(stacksOf(arrange(graph, { collapse: ['libraries'] }))).toEqual({
    'shop.Load;encoding/json.Unmarshal': 1,
    'shop.Load;encoding/json.Unmarshal;runtime.newobject': 2,
    'shop.Load;encoding/json.Unmarshal;shop.(*Item).UnmarshalJSON': 4,
    'shop.Load;encoding/json.Unmarshal;other': 8,
  });
});

test('an arranged difference keeps its sides apart', () => {
  const source = graphOf({ 'm;a;a;x': 1, 'm;b;x': 2, 'm;gone': 4 }, { 'm;a;x': 10, 'm;b;x': 2 });
  const graph = arrange(source, { inverted: true, collapse: ['direct'], order: 'heaviest' });
  expect(graph.difference).toMatchObject({ leftTotal: 7, rightTotal: 12 });
  expect(below(graph)).toEqual(['x 15 at 0', 'gone 4 at 15']);
  expect(stacksOf(graph, graph.difference?.leftSelf)).toEqual({ 'x;a;m': 1, 'x;b;m': 2, 'gone;m': 4 });
  expect(stacksOf(graph, graph.difference?.right)).toEqual({
    '': 12,
    x: 12,
    'x;a': 10,
    'x;a;m': 10,
    'x;b': 2,
    'x;b;m': 2,
  });
});

test('each side of a difference can have its own factor', () => {
  const graph = weighted(graphOf({ a: 9, b: 18 }, { a: 1, b: 3 }), 1 / 9, 1);
  expect(graph.difference).toMatchObject({ leftTotal: 3, rightTotal: 4 });
  expect(below(graph)).toEqual(['a 2 at 0', 'b 5 at 2']);
  expect(below(weighted(graphOf({ a: 4, b: 8 }), 0.25))).toEqual(['a 1 at 0', 'b 2 at 1']);
});

test('random stacks are arranged as if each were rewritten alone', () => {
  const random = sequence(11);
  const pick = (count: number) => Math.floor(random() * count);
  const library = (frame = '') => frame.split('.')[0];
  const rewrites: [Partial<Arrangement>, (frames: string[]) => string[]][] = [
    [{ order: 'heaviest' }, (frames) => frames],
    [{ inverted: true }, (frames) => frames.reverse()],
    [{ collapse: ['direct'] }, (frames) => frames.filter((frame, i) => frame !== frames[i - 1])],
    [{ collapse: ['libraries'] }, (frames) => frames.filter((frame, i) => library(frame) !== library(frames[i - 1]))],
    [
      { collapse: ['recursion'], inverted: true },
      (frames) =>
        frames
          .reduce<string[]>((kept, f) => (kept.includes(f) ? kept.slice(0, kept.indexOf(f) + 1) : kept.concat(f)), [])
          .reverse(),
    ],
  ];
  for (let round = 0; round < 50; round += 1) {
    const stack = () => Array.from({ length: 1 + pick(9) }, () => `p${pick(3)}.f${pick(2)}`).join(';');
    const stacks: Stacks = Object.fromEntries(Array.from({ length: 40 }, () => [stack(), 1 + pick(1000)]));
    for (const [arrangement, rewrite] of rewrites) {
      const expected: Stacks = {};
      for (const [path, value] of Object.entries(stacks)) {
        const key = rewrite(path.split(';')).join(';');
        expected[key] = (expected[key] ?? 0) + value;
      }
      expect(stacksOf(arrange(graphOf(stacks), arrangement))).toEqual(expected);
    }
  }
});

test('an inverted tree that would be too large gives up its lightest callers', () => {
  const light = Array.from({ length: 20 }, (_, i) => [`a;b;c;d;e;f;g;h;caller${i};x`, 1]);
  const tree = inverted(treeOf(graphOf({ 'a;b;x': 1000, 'a;y': 1, ...Object.fromEntries(light) })), 100);
  expect(stacksOf(layOut(tree, 'name'))).toEqual({ 'x;b;a': 1000, 'x;other': 20, 'y;other': 1 });
});

test('100,000 frames keep their total and the self value of each function', () => {
  const source = fromLevels(synthetic(100_000), 'single');
  const graph = arrange(source, { inverted: true, collapse: ['recursion'] });
  expect(graph.total).toBe(1e12);
  expect(graph.value.length).toBeLessThanOrEqual(400_000);
  const selves = functionsOf(source).flatMap(({ name, self }) => (self > 0 ? [`${name} ${self}`] : []));
  expect(
    below(graph)
      .map((text) => text.split(' at ')[0])
      .sort(),
  ).toEqual(selves.sort());
});

test('own code gets the values of what it calls, and the stacks without own code are one frame', () => {
  const graph = graphOf({
    'serve;shop.Load;json;malloc': 1,
    'serve;route;shop.Load': 2,
    'serve;shop.Load;json;shop.Item;json': 4,
    'serve;route;read': 8,
    'gc;scan': 16,
    'gc;other': 64,
    'serve;shop.Load;json;other': 32,
  });
  expect(stacksOf(arranged(graph, { inverted: false, collapse: [], order: 'name', own: true }, codeOf))).toEqual({
    'shop.Load': 3,
    'shop.Load;shop.Item': 4,
    'shop.Load;other': 32,
    'outside own code': 88,
  });
});

test('a span is compared with the mean of the other spans', () => {
  const graph = againstOthers(graphOf({ 'm;a': 10, 'm;slow': 90 }), graphOf({ 'm;a': 30, 'm;b': 8, 'm;slow': 90 }), 3);
  expect(stacksOf(graph, graph.difference?.leftSelf)).toEqual({ 'm;a': 10, 'm;b': 4 });
  expect(stacksOf(graph, graph.difference?.rightSelf)).toEqual({ 'm;a': 10, 'm;slow': 90 });
});

test('a path of bare names leads to the largest function of each name', () => {
  const graph = graphOf({ '<module> (a.py);load (b.py)': 1, '<module> (a.py);load (c.py)': 2 });
  expect(nameOf(graph, nodeAt(graph, ['<module>', 'load']))).toBe('load (c.py)');
  expect(nameOf(graph, nodeAt(graph, ['<module>', 'load (b.py)']))).toBe('load (b.py)');
});
