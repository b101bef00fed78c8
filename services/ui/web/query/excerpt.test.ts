import { expect, test } from 'vitest';
import { deferredAt, excerpt, type LineRange } from './excerpt';

const shown = (lines: number[], opened: LineRange[] = []) =>
  excerpt(lines, opened, 100).map(({ first, last }) => `${first}-${last}`);

test('lines have their context, and short gaps are filled', () => {
  expect(shown([0, 30, 44, 70])).toEqual(['26-48', '66-74']);
  expect(shown([10, 92])).toEqual(['1-14', '88-100']);
  expect(shown([30, 70], [{ first: 35, last: 60 }])).toEqual(['26-74']);
  expect(shown([200])).toEqual([]);
});

test('the end of a function of Go runs its deferred calls, and no other line does', () => {
  const text = [
    'func a() {',
    '\tdefer x()',
    '}',
    'func b() int {',
    '\tdefer y()',
    '\tif z {',
    '\t\treturn f()',
    '\t}',
    '\treturn 1',
    '}',
  ];
  expect([3, 7, 8, 9, 10].map((line) => deferredAt(text, line))).toEqual([[2], [], [], [5], [5]]);
});
