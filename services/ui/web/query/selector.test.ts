import { expect, test } from 'vitest';
import { findType, isHeap } from './profile-type';
import { BadQuery, formatQuery, parseQuery, parseQuestion } from './selector';

test('every operator, quoted names and escapes survive a round trip', () => {
  const text =
    'process_cpu:cpu:nanoseconds:cpu:nanoseconds{a="b", c!="d", e=~"x|y", f!~"z", "k8s.pod"="p \\"1\\"", g="c:\\\\d"}';
  const query = parseQuery(text);
  expect(query.matchers.map((m) => m.op)).toEqual(['=', '!=', '=~', '!~', '=', '=']);
  expect(query.matchers[4]).toEqual({ name: 'k8s.pod', op: '=', value: 'p "1"' });
  expect(formatQuery(query)).toBe(text);
});

test.each([
  ['region=eu, pod=~"a.*"', '{region="eu", pod=~"a.*"}'],
  ['', '{}'],
  ['checkout', '{service_name="checkout"}'],
  ['cpu', 'cpu{}'],
  ['checkout.cpu{a="b"}', 'cpu{service_name="checkout", a="b"}'],
  ['{service="x", offset=10m}{type="memory"}', 'memory{service_name="x", offset=10m}'],
  ['{service=~"x.*", offset="10m"}', '{service_name=~"x.*", offset="10m"}'],
  ['a:b:c:d:e{service="x", type="y"}', 'a:b:c:d:e{service="x", type="y"}'],
  ['{"service"="x", "type"="y"}', '{"service"="x", "type"="y"}'],
])('%j means %s', (text, meant) => {
  expect(formatQuery(parseQuery(text))).toBe(meant);
});

test.each([
  ...['{a="b"', '{a}', '{a="b" c="d"}', '{="b"}', '{a="b}', 'cpu{} trailing', '{offset=7}', '{offset=1d, offset=2d}'],
  ...['cpu{type="wall"}', 'a vs', 'a vs ', 'a vs b vs c', 'cpu{} vs wall{}'],
])('%s is refused', (text) => {
  expect(() => parseQuestion(text)).toThrow(BadQuery);
});

test('a comparison has two sides, and one lends the other its type', () => {
  const { baseline, selection } = parseQuestion('{service="a vs b", offset=7d}vs cpu{service="b", region="eu"}');
  expect(baseline).toEqual({
    type: 'cpu',
    offset: 7 * 86_400_000,
    matchers: [{ name: 'service_name', op: '=', value: 'a vs b' }],
  });
  expect(formatQuery(selection)).toBe('cpu{service_name="b", region="eu"}');
  expect(parseQuestion("it's-1 vs it's-2").selection.matchers[0]?.value).toBe("it's-2");
  expect(parseQuestion('vs-code').baseline).toBeUndefined();
});

test('memory is the memory in use, or else what is allocated', () => {
  const [allocated, used] = ['memory:alloc_space:bytes::', 'memory:inuse_space:bytes::'];
  expect([findType('memory', [allocated, used]), findType('heap', [allocated])]).toEqual([used, allocated]);
});

test('the sample type space is memory in use', () => {
  const ids = ['memory:space:bytes::', 'memory:inuse_space:bytes::', 'memory:alloc_space:bytes::'];
  expect(ids.map(isHeap)).toEqual([true, true, false]);
});
