import { expect, test } from 'vitest';
import { expandQueries, textsOf } from './address';
import { parseQuery } from './selector';
import { parseDuration } from './time';

const CLOCK = { now: Date.UTC(2026, 0, 31, 12), utc: true };
const A = '{service_name="a"}';

/** Stands in for the server: a side is the canonical form, or the offset of the service `a`. */
const read = async (text: string) =>
  text
    .split(' vs ')
    .map(
      (side) =>
        parseQuery(side) ?? { type: '', matchers: parseQuery(A)?.matchers ?? [], offset: parseDuration(side) ?? 0 },
    );

async function expanded(params: Record<string, string>) {
  const changes = await expandQueries(new URLSearchParams(params), { from: 'now-1h', until: 'now' }, CLOCK, read);
  return Object.fromEntries(Object.entries(changes).filter(([, value]) => value));
}

test('an offset moves the range', async () => {
  expect(await expanded({ query: '10m' })).toEqual({ query: A, from: 'now-70m', until: 'now-10m' });
});

test.each([
  ['0s vs 0s', { from: 'now-1h', until: 'now', against: 'same' }],
  ['7d vs 0s', { from: 'now-1h', until: 'now', against: '7d' }],
  ['3h vs 1h', { from: 'now-2h', until: 'now-1h', against: '2h' }],
  ['0s vs 10m', { from: 'now-70m', until: 'now-10m', leftFrom: 'now-1h', leftUntil: 'now' }],
])('each side of %s has its own time', async (query, times) => {
  expect(await expanded({ query })).toEqual({ query: A, leftQuery: A, ...times });
});

test('the offset of a baseline moves its given time', async () => {
  const params = { query: A, leftQuery: '1h', leftFrom: 'now-3h', leftUntil: 'now-2h' };
  expect(await expanded(params)).toMatchObject({ leftQuery: A, leftFrom: 'now-4h', leftUntil: 'now-3h' });
});

test('ids become parameters, and the result needs no second reading', async () => {
  const params = { query: '{service_name="a", span_id="01"}', filter: '0s' };
  expect(textsOf(new URLSearchParams(params))).toEqual([params.query, params.filter]);
  const changes = await expanded(params);
  expect(changes).toEqual({ query: A, filter: A, span: '01' });
  expect(textsOf(new URLSearchParams(changes as Record<string, string>))).toEqual([]);
});

test.each<Record<string, string>>([
  { query: '{span_id="01"} vs {span_id="02"}' },
  { query: '{} vs {trace_id="02"}' },
  { query: A, leftQuery: '{span_id="01"}' },
  { filter: '{span_id="01"}' },
])('an id that the page would lose is refused: %o', async (params) => {
  await expect(expanded(params)).rejects.toThrow('span_id');
});

test('an id of both sides becomes a parameter', async () => {
  expect(await expanded({ query: '{a="1", trace_id="01"} vs {trace_id="01"}' })).toMatchObject({ trace: '01' });
});

test('a result that would need a second reading is an error', async () => {
  const short = async () => [{ type: 'lock_count', matchers: [] }];
  const changes = expandQueries(new URLSearchParams({ query: 'x' }), { from: 'now-1h', until: 'now' }, CLOCK, short);
  await expect(changes).rejects.toThrow('cannot show the query lock_count{}');
});
