import { expect, test } from 'vitest';
import { distinctMarks, markedTitle, readMark } from './marks';

const heap = { marks: [readMark({ id: 'sampled-heap', title: 'Sampled heap', namesType: true })] };
const guess = { marks: [readMark({ id: 'guessed-duration', title: 'Guessed duration' })] };

test('a mark of several figures is shown once', () => {
  expect(distinctMarks([heap, undefined, guess, heap]).map(({ id }) => id)).toEqual([
    'sampled-heap',
    'guessed-duration',
  ]);
});

test('a mark names a column only if all its figures have it', () => {
  expect(markedTitle([heap, undefined, heap])).toBe('Sampled heap');
  expect(markedTitle([heap, { marks: [] }])).toBeUndefined();
  expect(markedTitle([guess])).toBeUndefined();
});
