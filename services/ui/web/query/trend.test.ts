import { expect, test } from 'vitest';
import { readSummary, type Series } from '../api/quantities';
import { HOUR, MINUTE } from './time';
import { trendOf } from './trend';

/** An hour in equal steps, with one profile in each step from each instance. */
function hour(costs: readonly number[], instances = 1): Series {
  const perInstance = costs.reduce((sum, cost) => sum + cost, 0) / costs.length;
  return {
    labels: {},
    summary: readSummary({
      mean: perInstance * instances,
      instances,
      profiles: costs.length * instances,
      lastTime: HOUR,
    }),
    points: costs.map((cost, i) => ({
      time: (i * HOUR) / costs.length,
      value: cost * instances,
      instances,
      annotations: [],
      profile: '',
    })),
  };
}

const repeat = (costs: number[], times: number) => Array.from({ length: times }, () => costs).flat();
const BASELINE = hour(repeat([100], 40)).summary;

test.each([
  ['more instances with the same cost', hour(repeat([100], 40), 9), 'grew'],
  ['the same work on more instances', hour(repeat([25], 40), 4), 'usual'],
  ['4 % more', hour(repeat([104], 40)), 'usual'],
  ['6 % more', hour(repeat([106], 40)), 'grew'],
  ['6 % less', hour(repeat([94], 40)), 'shrank'],
  // The standard error is 100 / √2 / √40 = 11.2, so 47 is usual.
  ['20 % more in a service that varies by half', hour(repeat([70, 170], 20)), 'usual'],
  ['20 % more after a deploy within the range', hour([...repeat([100], 20), ...repeat([140], 20)]), 'grew'],
] as const)('trend of %s', (_, today, trend) => {
  expect(trendOf(today, BASELINE, HOUR)).toBe(trend);
});

test('a service is silent after five minutes and three of its intervals', () => {
  const [often, rarely] = [hour(repeat([100], 240)), hour(repeat([100], 6))];
  expect(trendOf(often, BASELINE, HOUR + 4 * MINUTE)).toBe('usual');
  expect(trendOf(often, BASELINE, HOUR + 6 * MINUTE)).toBe('silent');
  expect(trendOf(rarely, BASELINE, HOUR + 29 * MINUTE)).toBe('usual');
  expect(trendOf(rarely, BASELINE, HOUR + 31 * MINUTE)).toBe('silent');
  expect(trendOf(undefined, BASELINE, HOUR)).toBe('silent');
  expect(trendOf(often, undefined, HOUR)).toBe('unknown');
});
