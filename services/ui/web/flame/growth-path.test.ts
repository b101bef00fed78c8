import { expect, test } from 'vitest';
import { pathOfGrowth } from './growth-path';
import { graphOf } from './stacks.fixture';

test('the path leads to the call that grew most, and not to the largest', () => {
  const graph = graphOf({ 'a;f;x': 100, 'b;f;x': 1 }, { 'a;f;x': 101, 'b;f;x': 20 });
  expect(pathOfGrowth(graph, 'f')).toEqual(['b', 'f']);
});

test('a function without callees is shown below its caller', () => {
  expect(pathOfGrowth(graphOf({ 'a;b;f': 1 }, { 'a;b;f': 5 }), 'f')).toEqual(['a', 'b']);
});

test('a function that did not grow leaves the whole graph', () => {
  expect(pathOfGrowth(graphOf({ 'a;f;x': 5 }, { 'a;f;x': 1 }), 'f')).toEqual([]);
});
