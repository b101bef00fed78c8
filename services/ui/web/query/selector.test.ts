import { expect, test } from 'vitest';
import { formatQuery, parseQuery } from './selector';

test.each([
  'process_cpu:cpu:nanoseconds:cpu:nanoseconds{a="b", c!="d", e=~"x|y", f!~"z", "k8s.pod"="p \\"1\\"", g="c:\\\\d\\n"}',
  'memory:inuse_space:bytes::{service="x", type="y"}',
  '{"service"="x", "type"="y", offset="10m", a="} vs {"}',
  '{"__name__"="process_cpu", "__profile_type__"=~"memory.*"}',
  'cpu{service_name="x", "type"="y"}',
  '{}',
])('%s survives a round trip', (text) => {
  const query = parseQuery(text);
  expect(query && formatQuery(query)).toBe(text);
});

test('quoted names and values are read', () => {
  expect(parseQuery('{"k8s.pod"!~"p \\"1\\"",a=""}')?.matchers).toEqual([
    { name: 'k8s.pod', op: '!~', value: 'p "1"' },
    { name: 'a', op: '=', value: '' },
  ]);
});

test.each([
  ...[
    'checkout',
    'checkout{}',
    'cpu{service="x"}',
    'region=eu',
    '{service="x"}',
    '{type="cpu"}',
    '{offset=7d}',
    '{a="b"}{c="d"}',
    '{} vs {}',
  ],
  ...['{a="b"', '{a}', '{a="b" c="d"}', '{a="\\t"}', 'a:b:c:d:e{a="b"} vs a:b:c:d:e{a="c"}', 'x vs a:b:c:d:e{}'],
])('%s is left to the server', (text) => {
  expect(parseQuery(text)).toBeUndefined();
});
