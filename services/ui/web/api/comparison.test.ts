import { expect, test } from 'vitest';
import type { ComparisonReport, ComparisonRow } from './answers';
import { amountsOfEach, readComparison } from './comparison';

const side = { cost: 2, coverage: 1, instances: 1, sum: 20, value: 2 };
const costs = { left: { cost: 1, share: 0.5, sum: 10 }, right: { cost: 2, share: 1, sum: 20 } };
const row: ComparisonRow = {
  name: 'main.save',
  kind: 'slower',
  change: 0.5,
  noise: 0.1,
  related: null,
  before: 1,
  after: 2,
  difference: 1,
  total: costs,
  self: costs,
  callers: [],
  callees: [],
  folded: [],
  foldedCount: 0,
};
const answer: ComparisonReport = {
  profileType: 'process_cpu:cpu:nanoseconds:cpu:nanoseconds',
  quantity: 'rate',
  unit: 'nanoseconds',
  left: side,
  right: side,
  verdict: 'changed',
  answer: {
    conclusion: '',
    headline: '',
    tone: 'quiet',
    kinds: { slower: '', faster: '', moved: '', follows: '', noise: '', traffic: '' },
  },
  change: null,
  common: 0,
  noise: 0.1,
  concurrent: false,
  functions: 1,
  matched: 1,
  rows: [row],
  warnings: [],
};

test('missing figures do not become 0', () => {
  const comparison = readComparison(answer);
  expect(comparison.breakdown).toBeUndefined();
  expect(comparison.change).toBeNull();
  expect(comparison.rows[0]?.growthPerHour).toBeUndefined();
  expect(amountsOfEach(comparison)).toEqual({ before: 2, after: 2 });
});

test('the costs of runs become amounts', () => {
  const part = { before: 2, after: 2, difference: 0 };
  const comparison = readComparison({
    ...answer,
    left: { ...side, runSeconds: 10 },
    right: { ...side, runSeconds: 30 },
    breakdown: { whole: part, rest: part, causes: [], isLoad: false },
  });
  expect(amountsOfEach(comparison)).toEqual({ before: 20, after: 60, difference: 40 });
  expect(comparison.rows[0]).toMatchObject({ before: 10, after: 60, self: { before: 10, after: 60 } });
});
