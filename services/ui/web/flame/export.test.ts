import { expect, test } from 'vitest';
import { unitOf } from '../query/units';
import { changesCsv, functionsCsv } from './csv';
import { collapsed, speedscope } from './export';
import { functionsOf } from './functions';
import { fromLevels, nameOf, weighted } from './graph';
import { svg } from './picture';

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

test('collapsed stacks of a mean have whole numbers with the same total, below the mark', () => {
  expect(collapsed(weighted(GRAPH, 0.2), '[a; b]').join('')).toBe('[a: b];a;b:<x> 1\n[a: b];a;b:<x>;a 1\n');
});

test('a CSV names its unit, keeps names as text, and starts with the mark', () => {
  const rows = [{ name: '=a"b', self: 1e5 + 1e-9, total: 1.5e6 }];
  expect(functionsCsv(rows, { ...unitOf('microseconds'), rate: 'cores' }, '[mark]')).toEqual([
    'function,self (cores),total (cores)\n',
    '"[mark]",,\n',
    `"'=a""b",0.1,1.5\n`,
  ]);
  const change = { name: 'a', self: { before: 3, after: 2 }, total: { before: 3, after: 7 } };
  const [head, row] = changesCsv([change], unitOf('kilobytes'));
  expect(head).toContain('function,baseline self (bytes),comparison self (bytes),change (bytes),');
  expect(row).toBe('"a",3072,2048,-1024,3072,7168,4096\n');
});

test('speedscope files have a weight for each stack', () => {
  const file = JSON.parse(speedscope(GRAPH, 'x "y"', unitOf('microseconds')).join(''));
  expect(file.profiles[0]).toMatchObject({ unit: 'nanoseconds', endValue: 10_000, weights: [2000, 3000, 5000] });
  expect(file.profiles[0].samples[2].map((i: number) => file.shared.frames[i].name)).toEqual(['a', 'b;<x>', 'a']);
});

test('names are text in pictures', async () => {
  const options = {
    width: 800,
    colorBy: 'package',
    scheme: 'light',
    upwards: false,
    focus: 0,
    found: undefined,
    heading: ['<x>'],
    describe: (node: number) => nameOf(GRAPH, node),
  } as const;
  const picture = await svg(GRAPH, options).text();
  expect(picture).toContain('b;&lt;x&gt;');
  expect(picture).not.toContain('<x>');
});

test('a recursive function counts once in each stack', () => {
  const rows = functionsOf(GRAPH);
  expect(rows.find(({ name }) => name === 'a')).toMatchObject({ self: 7, total: 10 });
  expect(rows).toHaveLength(2);
});
