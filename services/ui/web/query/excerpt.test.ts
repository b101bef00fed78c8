import { expect, test } from 'vitest';
import { excerpt, type LineRange } from './excerpt';

const shown = (lines: number[], opened: LineRange[] = []) =>
  excerpt(lines, opened, 100).map(({ first, last }) => `${first}-${last}`);

test('lines have their context, and short gaps are filled', () => {
  expect(shown([0, 30, 44, 70])).toEqual(['26-48', '66-74']);
  expect(shown([10, 92])).toEqual(['1-14', '88-100']);
  expect(shown([30, 70], [{ first: 35, last: 60 }])).toEqual(['26-74']);
  expect(shown([200])).toEqual([]);
});
