import { expect, test } from 'vitest';
import { unitOf } from '../query/units';
import { collapsed, speedscope, svg } from './export';
import { functionsOf } from './functions';
import { fromLevels } from './graph';

const GRAPH = fromLevels(
  {
    names: ['total', 'a', 'b;<x>'],
    levels: [
      [0, 10, 0, 0],
      [0, 10, 2, 1],
      [2, 8, 3, 2],
      [5, 5, 5, 1],
    ],
  },
  'single',
);

test('collapsed stacks add up to the total', () => {
  const text = collapsed(GRAPH).join('');
  expect(text).toBe('a 2\na;b:<x> 3\na;b:<x>;a 5\n');
});

test('speedscope files have a weight for each stack', () => {
  const file = JSON.parse(speedscope(GRAPH, 'x "y"', unitOf('microseconds')).join(''));
  expect(file.profiles[0]).toMatchObject({ unit: 'nanoseconds', endValue: 10_000, weights: [2000, 3000, 5000] });
  expect(file.profiles[0].samples[2].map((i: number) => file.shared.frames[i].name)).toEqual(['a', 'b;<x>', 'a']);
});

test('names are text in pictures', () => {
  const options = {
    width: 800,
    colorBy: 'package',
    scheme: 'light',
    upwards: false,
    focus: 0,
  } as const;
  const picture = svg(GRAPH, options).join('');
  expect(picture).toContain('b;&lt;x&gt;');
  expect(picture).not.toContain('<x>');
});

test('a recursive function counts once in each stack', () => {
  const rows = functionsOf(GRAPH);
  expect(rows.find(({ name }) => name === 'a')).toMatchObject({ self: 7, total: 10 });
  expect(rows).toHaveLength(2);
});
