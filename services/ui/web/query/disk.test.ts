import { expect, test } from 'vitest';
import { parseMetrics } from '../api/metrics';
import { diskFacts } from './disk';

function shown(seconds: number, tooSmall: number): string | undefined {
  const text = `flamestore_compactor_disk_history_seconds ${seconds}\nflamestore_compactor_disk_too_small ${tooSmall}`;
  return diskFacts(parseMetrics(text))[0]?.[1];
}

test('the days of a disk are shown if they are known', () => {
  expect(shown(0, 0)).toBeUndefined();
  expect(shown(45 * 86_400, 0)).toBe('about 45 days of profiles');
  expect(shown(129_600, 1)).toBe('about 1.5 days of profiles, which is less than the retention: enlarge the disk');
});
