import { afterEach, expect, test, vi } from 'vitest';
import { BadRange, DAY, formatDuration, HOUR, MINUTE, parseTime, resolve, roughly, shift, withZone } from './time';

const NOW = Date.UTC(2026, 0, 31, 12, 0, 7);

test.each([
  ['now', NOW],
  ['now-1h30m', NOW - 90 * MINUTE],
  ['now+10m', NOW + 10 * MINUTE],
  ['1763697600', 1763697600_000],
  ['1763697600123', 1763697600123],
  ['1763697600123456789', 1763697600123],
  ['2026-01-31 10:00', Date.UTC(2026, 0, 31, 10)],
  ['2026-01-31T10:00:05+02:00', Date.UTC(2026, 0, 31, 8, 0, 5)],
  ['2026-01-31T10:00 02:00', Date.UTC(2026, 0, 31, 8)],
  ['2026-01-31', Date.UTC(2026, 0, 31)],
])('%s is a time', (text, ms) => {
  expect(parseTime(text, NOW, true)).toBe(ms);
});

test.each(['yesterday', 'now-', 'now-5x', '12', '2026-13-01', ''])('%j is no time', (text) => {
  expect(parseTime(text, NOW, true)).toBeUndefined();
});

test.each([
  'now-1,5h',
  'now-1 5h',
  'now-1h30M',
  '260131',
  '2026013112',
  '2601311200',
  '0131261200',
  '202601311200',
  '20260131120007',
  '2026-02-30',
])('%j is refused and not misread', (text) => {
  expect(parseTime(text, NOW, true)).toBeUndefined();
});

test('a fixed range is kept exactly', () => {
  expect(resolve({ from: String(NOW - 100_500), until: String(NOW) }, NOW)).toMatchObject({
    start: NOW - 100_500,
    end: NOW,
  });
});

test('a range until now is a whole number of steps that covers what was asked', () => {
  for (const [from, until] of [
    ['now-1h', 'now'],
    ['now-24h', 'now'],
    ['now-47m', 'now'],
  ] as const) {
    const { start, end, step } = resolve({ from, until }, NOW, true);
    expect((end - start) % step).toBe(0);
    const [asked, last] = [parseTime(from, NOW, true) ?? 0, parseTime(until, NOW, true) ?? 0];
    expect(end).toBeGreaterThanOrEqual(last);
    expect(end - start).toBeGreaterThanOrEqual(last - asked);
    expect(end - start).toBeLessThanOrEqual(Math.max(last - asked + step, step));
  }
  // The server refuses more than a day unless it is set to take more.
  expect(resolve({ from: 'now-24h', until: 'now' }, NOW)).toMatchObject({ step: 600_000 });
  const day = resolve({ from: 'now-24h', until: 'now' }, NOW);
  expect(day.end - day.start).toBe(DAY);
});

test('full days end at the last midnight in UTC, and stay the same all day', () => {
  const span = { from: 'today-30d', until: 'today' };
  const midnight = Date.parse('2026-03-31T00:00Z');
  for (const now of [midnight, midnight + DAY - 1])
    expect(resolve(span, now)).toMatchObject({ start: midnight - 30 * DAY, end: midnight });
  expect(parseTime('today-', midnight)).toBeUndefined();
});

test('a range that ends before it begins is refused', () => {
  expect(() => resolve({ from: 'now', until: 'now-1h' }, NOW)).toThrow(BadRange);
  expect(() => resolve({ from: 'soon', until: 'now' }, NOW)).toThrow(/soon/);
});

test('an earlier range stays relative if it was', () => {
  expect(shift({ from: 'now-1h', until: 'now' }, DAY, NOW)).toEqual({ from: 'now-25h', until: 'now-1d' });
  expect(shift({ from: '1763697600000', until: '1763697660000' }, HOUR, NOW)).toEqual({
    from: String(1763697600000 - HOUR),
    until: String(1763697660000 - HOUR),
  });
  expect(formatDuration(90 * MINUTE)).toBe('90m');
});

test('a rough length of time has its largest unit', () => {
  expect([0, 119_000, 2 * MINUTE, 22 * HOUR - 7000, 47 * HOUR, 9.4 * DAY].map(roughly)).toEqual([
    '0 s',
    '119 s',
    '2 min',
    '22 h',
    '47 h',
    '9 days',
  ]);
});

afterEach(() => vi.unstubAllEnvs());

test.each([
  ['Europe/Berlin', '2026-01-31 14:00', '2026-01-31T14:00+01:00'],
  ['Europe/Berlin', '2026-07-31 14:00:05', '2026-07-31T14:00:05+02:00'],
  // The clocks skip this hour.
  ['Europe/Berlin', '2026-03-29 02:30', '2026-03-29T03:30+02:00'],
  ['America/St_Johns', '2026-01-31', '2026-01-31T00:00-03:30'],
  ['UTC', '2026-01-31T14:00:00.250', '2026-01-31T14:00:00.250Z'],
])('in %s, %s is written as %s and means the same in Tokyo', (zone, typed, written) => {
  vi.stubEnv('TZ', zone);
  const meant = parseTime(typed, NOW);
  expect(withZone(typed, false)).toBe(written);
  vi.stubEnv('TZ', 'Asia/Tokyo');
  expect([parseTime(written, NOW), parseTime(written, NOW, true)]).toEqual([meant, meant]);
  expect(withZone(written, false)).toBe(written);
});

test('only dates without a zone get one', () => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  expect(withZone('2026-01-31 14:00', true)).toBe('2026-01-31T14:00Z');
  for (const text of ['now-1h', '1763697600', '2026-13-01', '']) expect(withZone(text, false)).toBe(text);
});

test('a date needs no leading zeros, and must exist', () => {
  const nine = Date.parse('2027-01-08T09:05:07.5Z');
  for (const text of ['2027-01-08 9:05:07.5', '2027-1-8 09:05:07.5']) expect(parseTime(text, NOW, true)).toBe(nine);
  for (const text of ['2026-2-31', '2027-01-08 9:5']) expect(parseTime(text, NOW, true)).toBeUndefined();
});
