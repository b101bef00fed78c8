import { expect, test } from 'vitest';
import { sandwichOf } from './sandwich';
import { graphOf, stacksOf } from './stacks.fixture';

test('the callers and callees of all calls of a function are merged', () => {
  const graph = graphOf({ 'main;a;f': 1, 'main;a;f;x': 2, 'main;b;f;x': 4, 'main;b;f;y': 8, 'main;b;x': 16 });
  const { total, self, callers, callees } = sandwichOf(graph, 'f');
  expect([total, self]).toEqual([15, 1]);
  expect(stacksOf(callers)).toEqual({ 'a;main': 3, 'b;main': 12 });
  expect(stacksOf(callees)).toEqual({ '': 1, x: 6, y: 8 });
});

test('a recursive function counts once in each stack', () => {
  const { total, self, callers } = sandwichOf(graphOf({ 'main;f': 1, 'main;f;g;f': 2 }), 'f');
  expect([total, self]).toEqual([3, 3]);
  expect(stacksOf(callers)).toEqual({ main: 3 });
});

test('a function that the graph lacks has no stacks', () => {
  expect(sandwichOf(graphOf({ main: 1 }), 'f').total).toBe(0);
});
