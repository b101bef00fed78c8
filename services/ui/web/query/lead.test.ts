import { expect, test } from 'vitest';
import { readSummary, type Series } from '../api/quantities';
import { formatRunningTime, latestOf, latestWords, leadOf } from './lead';
import { profileType } from './profile-type';

const CPU = profileType('process_cpu:cpu:nanoseconds:cpu:nanoseconds');
const HEAP = profileType('memory:inuse_space:bytes:space:bytes');

/** Each step has its value and its number of instances. */
function series(...steps: [number, number][]): Series {
  const points = steps.map(([value, instances], time) => ({ time, value, instances, annotations: [], profile: '' }));
  return { labels: {}, summary: readSummary({ mean: 6, rangeMean: 1 }), points };
}

test('a version leads with its rate while it ran, and a service with its mean over the period', () => {
  expect(leadOf(series([9, 1]), CPU, 'version')).toBe(6);
  expect(leadOf(series([9, 1]), CPU, 'service_name')).toBe(1);
});

test('a gauge leads with its latest value, if the answer has steps', () => {
  expect(leadOf(series([3, 1], [9, 1]), HEAP, 'pod')).toBe(9);
  expect(leadOf(series(), HEAP, 'pod')).toBe(6);
});

test('a last step that lacks instances is not the latest value', () => {
  expect(latestOf(series([8, 3], [9, 3], [3, 1]))).toBe(9);
});

test('the mean of a long step is not called the latest value', () => {
  expect([60_000, 7_200_000].map(latestWords)).toEqual(['latest', 'last 2 h']);
});

test('the running time has the unit of its range', () => {
  const ran = (coveredSeconds: number, rangeSeconds: number) =>
    formatRunningTime(readSummary({ coveredSeconds, rangeSeconds }));
  expect([ran(600, 3600), ran(30, 64), ran(1800, 86_400), ran(7500, 10_800), ran(86_400, 30 * 86_400)]).toEqual([
    '10 of 60 min',
    '30 of 64 s',
    '0.5 of 24 h',
    '125 of 180 min',
    '1 of 30 days',
  ]);
});
