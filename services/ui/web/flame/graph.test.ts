import { expect, test } from 'vitest';
import { changesOf } from './colors';
import { children, fromLevels, nameOf, nodeAt, pathOf } from './graph';
import { escaped, pattern, search } from './search';

/** a;b;c 50, a;b;d 30, a;e 15, f 5, a;b 10. */
const SINGLE = fromLevels(
  {
    names: ['total', 'f', 'a', 'e', 'b', 'd', 'c'],
    levels: [
      [0, 110, 0, 0],
      [0, 105, 0, 2, 0, 5, 5, 1],
      [0, 90, 10, 4, 0, 15, 15, 3],
      [10, 50, 50, 6, 0, 30, 30, 5],
    ],
  },
  'single',
);

test('paths lead to nodes and back', () => {
  const c = nodeAt(SINGLE, ['a', 'b', 'c']);
  expect(SINGLE.value[c]).toBe(50);
  expect(SINGLE.x[c]).toBe(10);
  expect(pathOf(SINGLE, c)).toEqual(['a', 'b', 'c']);
  // A path that is gone leads to its nearest ancestor that is left.
  expect(nodeAt(SINGLE, ['a', 'b', 'gone'])).toBe(nodeAt(SINGLE, ['a', 'b']));
});

test('children lie within their parents and make up its value with its own', () => {
  for (let node = 0; node < SINGLE.value.length; node += 1) {
    const [first, end] = children(SINGLE, node);
    let sum = SINGLE.self[node] ?? 0;
    for (let child = first; child < end; child += 1) {
      expect(SINGLE.parent[child]).toBe(node);
      sum += SINGLE.value[child] ?? 0;
    }
    expect(sum, nameOf(SINGLE, node)).toBe(SINGLE.value[node]);
  }
});

test('nested matches count once', () => {
  expect(search(SINGLE, '^(a|b|c)$')).toMatchObject({ value: 105 });
  expect(search(SINGLE, '^c$')?.nodes).toHaveLength(1);
  expect(search(SINGLE, '(')?.nodes).toHaveLength(0);
  expect(search(SINGLE, 'total')?.value).toBe(0);
  expect(search(SINGLE, '  ')).toBeUndefined();
});

test('a difference keeps both sides', () => {
  const graph = fromLevels(
    {
      names: ['total', 'f', 'a', 'g', 'e', 'b', 'd', 'c'],
      levels: [
        [0, 110, 0, 0, 64, 0, 0],
        [0, 105, 0, 0, 64, 0, 2, 0, 5, 5, 0, 0, 0, 1],
        [0, 90, 10, 0, 24, 4, 5, 0, 15, 15, 0, 0, 0, 4, 0, 0, 0, 0, 40, 40, 3],
        [10, 50, 50, 4, 20, 20, 7, 0, 30, 30, 0, 0, 0, 6],
      ],
    },
    'difference',
  );
  const g = nodeAt(graph, ['a', 'g']);
  expect([graph.difference?.left[g], graph.difference?.right[g]]).toEqual([0, 40]);
  expect(graph.difference).toMatchObject({ leftTotal: 110, rightTotal: 64 });
  expect(pathOf(graph, nodeAt(graph, ['a', 'b', 'c']))).toEqual(['a', 'b', 'c']);
  expect(changesOf(graph)(g)).toBe(1);
  expect(changesOf(graph)(nodeAt(graph, ['f']))).toBe(-1);
});

test('an empty answer is a graph with a root', () => {
  const graph = fromLevels({ names: ['total'], levels: [[0, 0, 0, 0]] }, 'single');
  expect(graph.total).toBe(0);
  expect(children(graph, 0)).toEqual([1, 1]);
});

test.each([
  'com.shop.Cart.add(java.lang.String)',
  'shop::Hash::operator()(int)',
  'com/shop/Cart.lambda$add$0',
  'net/http.(*conn).serve',
  'slices.Sort[go.shape.int]',
  'libc.so.6+0x1234',
  'Array#empty?',
  'C:\\shop\\cart.py:3 - add',
])('a search for %s finds that name, also in lower case and as an exact expression', (name) => {
  for (const text of [name, name.toLowerCase(), `^${escaped(name)}$`]) {
    expect([pattern(text)(name), pattern(text)('shop.other')], text).toEqual([true, false]);
  }
});
