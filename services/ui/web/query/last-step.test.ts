import { expect, test } from 'vitest';
import { readSummary } from '../api/quantities';
import { withoutFalseSpike } from './last-step';
import { HOUR, MINUTE } from './time';

test.each([
  { name: 'a usual burst is left out', last: 10, seconds: 6, age: 0, shown: [1, 1] },
  { name: 'more work than in a whole step stays', last: 10, seconds: 12, age: 0, shown: [1, 1, 10] },
  { name: 'a steady load stays', last: 1, seconds: 6, age: 0, shown: [1, 1, 1] },
  { name: 'the end of a stopped service stays', last: 10, seconds: 6, age: HOUR, shown: [1, 1, 10] },
])('in the unfinished step, $name', ({ last, seconds, age, shown }) => {
  const lastTime = 2 * MINUTE + seconds * 1000;
  const points = [1, 1, last].map((value, i) => ({
    time: i * MINUTE,
    value,
    instances: 1,
    annotations: [],
    profile: '',
  }));
  const series = { labels: {}, points, summary: readSummary({ lastTime, highest: last }) };
  const found = withoutFalseSpike(series, { start: 0, end: HOUR, step: MINUTE }, lastTime + age);
  expect(found.points.map(({ value }) => value)).toEqual(shown);
  expect(found.summary.highest).toBe(Math.max(...shown));
});
