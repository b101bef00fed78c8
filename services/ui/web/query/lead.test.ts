import { expect, test } from 'vitest';
import { readSummary, type Series } from '../api/quantities';
import { formatRunningTime, leadOf } from './lead';

const series = (latest?: number): Series => ({
  labels: {},
  summary: readSummary({ mean: 6, rangeMean: 1 }),
  points: [],
  latest,
});

test('a version leads with its rate while it ran, and a service with its mean over the period', () => {
  expect(leadOf(series(), 'version')).toBe(6);
  expect(leadOf(series(), 'service_name')).toBe(1);
});

test('a gauge leads with its latest value, also if that is 0', () => {
  expect(leadOf(series(9), 'pod')).toBe(9);
  expect(leadOf(series(0), 'pod')).toBe(0);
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
