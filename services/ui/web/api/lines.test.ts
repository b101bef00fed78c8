import { expect, test } from 'vitest';
import type { LineReport } from './answers';
import { readLines } from './lines';

const read = (...builds: object[]) =>
  readLines({
    builds: builds.map((one) => ({ buildIds: [] as string[], files: [] as object[], ...one })),
  } as LineReport).builds;

test('only web addresses become links', () => {
  const urls = ['https://git.example/a#L1', 'http://git.example/a', 'javascript:alert(1)//https://', '//git.example'];
  const [file] = read({ files: [{ url: 'data:text/html,x', lines: urls.map((url) => ({ url })) }] })[0]?.files ?? [];
  expect(file?.url).toBeUndefined();
  expect(file?.lines.map(({ url }) => url)).toEqual([urls[0], urls[1], undefined, undefined]);
});

test('each build has a title of its own', () => {
  const commit = '0123456789abcdef0123456789abcdef01234567';
  const titles = (...builds: object[]) => read(...builds).map(({ title }) => title);
  expect(titles({ version: commit, gitRef: commit }, { version: '2.0', buildIds: ['ab12'] }, {}, {})).toEqual([
    '0123456789',
    '2.0 · ab12',
    'without a version',
    'without a version (2)',
  ]);
  expect(titles({ service: 'shop', version: '1' }, { service: 'bank', version: '1' })).toEqual([
    'shop · 1',
    'bank · 1',
  ]);
});
