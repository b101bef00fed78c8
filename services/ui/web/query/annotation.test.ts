import { expect, test } from 'vitest';
import { describeAnnotation } from './annotation';

test('annotations are sentences, and unknown ones keep their key', () => {
  const sampled = JSON.stringify({ body: { source: { usageGroup: 'batch', probability: 0.25 } } });
  expect(describeAnnotation({ key: 'pyroscope.ingest.sampled', value: sampled })).toBe(
    'Sampled: 25 % of the profiles of batch are kept.',
  );
  const throttled = JSON.stringify({
    body: { periodType: 'day', periodLimitMb: 7, samplingPeriodSec: 60, samplingRequests: 3, usageGroup: '' },
  });
  expect(describeAnnotation({ key: 'pyroscope.ingest.throttled', value: throttled })).toBe(
    'Throttled: the quota of 7 MB a day is used up; 3 pushes every 60 s are kept.',
  );
  expect(describeAnnotation({ key: 'flamestore.ingest.refused', value: '{}' })).toMatch(/^Refused: /);
  expect(describeAnnotation({ key: 'deploy', value: 'no JSON' })).toBe('deploy');
});
