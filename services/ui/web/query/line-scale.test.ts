import { expect, test } from 'vitest';
import type { Lines } from '../api/lines';
import { lineScale } from './line-scale';

const costs = [
  { line: 352, total: 10 },
  { line: 361, total: 650 },
];
const lines = { builds: [{ total: 660, files: [{ file: 'core.py', lines: costs }] }], omittedBuilds: 0 } as Lines;

test('each frame of a function gives its lines the same values', () => {
  expect(lineScale(lines, 'convert (core.py)', 1320)).toBe(2);
  expect(lineScale(lines, 'convert (core.py:361)', 1300)).toBe(2);
  expect(lineScale(lines, 'convert (core.py:352)', 20)).toBe(2);
});

test('a name that the graph or the listing lacks gives no values', () => {
  expect(lineScale(lines, 'convert', 0)).toBeUndefined();
  expect(lineScale(lines, 'convert (core.py:7)', 20)).toBeUndefined();
});
