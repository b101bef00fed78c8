import { expect, test } from 'vitest';
import { rangeOfAdvice, rangeOfHistory, rangeOfKinds, rangeOfTimeline } from './summary-ranges';
import { DAY, HOUR, MINUTE, resolve } from './time';

const at = (time: string) => Date.parse(`2026-03-${time}Z`);
const NOW = at('31T17:26:11');
const last = (length: string) => resolve({ from: `now-${length}`, until: 'now' }, NOW);

test('a long timeline starts at a whole minute, and a short one stays', () => {
  const fixed = (length: number) => resolve({ from: String(NOW - length), until: String(NOW) }, NOW);
  expect(rangeOfTimeline(fixed(DAY))).toEqual({ start: at('30T17:27'), end: at('31T17:27'), step: 10 * MINUTE });
  expect(rangeOfTimeline(fixed(HOUR))).toEqual(fixed(HOUR));
  expect(rangeOfTimeline(last('7d'))).toEqual(last('7d'));
});

test('the history of a function has days over weeks, and hours over days', () => {
  expect(rangeOfHistory(last('30d'))).toEqual({ start: at('01T00:00'), end: at('31T24:00'), step: DAY });
  expect(rangeOfHistory(last('2d'))).toEqual({ start: at('29T17:00'), end: at('31T18:00'), step: HOUR });
  expect(rangeOfHistory(last('24h'))).toEqual(last('24h'));
});

test('kinds cover the whole range', () => {
  expect(rangeOfKinds(last('24h'))).toEqual({ start: at('30T17:00'), end: at('31T18:00') });
  expect(last('1h')).toMatchObject(rangeOfKinds(last('1h')));
});

test('advice for a day has the newest profiles, and none from outside its range', () => {
  expect(rangeOfAdvice(last('24h'), 1, NOW)).toEqual({ start: at('30T18:00'), end: at('31T18:00') });
  expect(last('24h')).toMatchObject(rangeOfAdvice(last('24h'), 1, NOW + DAY));
  expect(rangeOfAdvice(last('24h'), 101, NOW + DAY)).toEqual({ start: at('30T18:00'), end: at('31T17:00') });
});

test('advice for an hour keeps to five minutes only in a large fleet', () => {
  expect(last('1h')).toMatchObject(rangeOfAdvice(last('1h'), 100, NOW));
  expect(rangeOfAdvice(last('1h'), 101, NOW)).toEqual({ start: at('31T16:25'), end: at('31T17:25') });
});
