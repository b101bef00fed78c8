import { expect, test } from 'vitest';
import { expandQueries } from './address';

const NOW = Date.UTC(2026, 0, 31, 12);
const A = '{service_name="a"}';

function expanded(params: Record<string, string>) {
  const changes = expandQueries(new URLSearchParams(params), { from: 'now-1h', until: 'now' }, NOW, true);
  return changes && Object.fromEntries(Object.entries(changes).filter(([, value]) => value));
}

test('an offset moves the range', () => {
  expect(expanded({ query: '{service="a", offset=10m}' })).toEqual({ query: A, from: 'now-70m', until: 'now-10m' });
});

test.each([
  ['a vs a', { from: 'now-1h', until: 'now', against: 'same' }],
  ['{service="a", offset=7d} vs a', { from: 'now-1h', until: 'now', against: '7d' }],
  ['{service="a", offset=3h} vs {service="a", offset=1h}', { from: 'now-2h', until: 'now-1h', against: '2h' }],
  ['a vs {service="a", offset=10m}', { from: 'now-70m', until: 'now-10m', leftFrom: 'now-1h', leftUntil: 'now' }],
])('each side of %s has its own time', (query, times) => {
  expect(expanded({ query })).toEqual({ query: A, leftQuery: A, ...times });
});

test('the offset of a baseline moves its given time', () => {
  const params = { query: A, leftQuery: '{service="a", offset=1h}', leftFrom: 'now-3h', leftUntil: 'now-2h' };
  expect(expanded(params)).toMatchObject({ leftQuery: A, leftFrom: 'now-4h', leftUntil: 'now-3h' });
});

test.each([A, '{offset="7d"}', '{a', ''])('%j stays as it is', (query) => {
  expect(expanded({ query, leftQuery: A })).toBeUndefined();
});
