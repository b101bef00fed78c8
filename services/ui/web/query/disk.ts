import { type Sample, sum } from '../api/metrics';

/** How much history the disk of the bucket holds. Empty for an object store, and while the server has no estimate. */
export function diskFacts(samples: readonly Sample[]): [string, string][] {
  const days = sum(samples, 'flamestore_compactor_disk_history_seconds') / 86_400;
  if (days === 0) return [];
  const isTooSmall = sum(samples, 'flamestore_compactor_disk_too_small') > 0;
  const advice = isTooSmall ? ', which is less than the retention: enlarge the disk' : '';
  return [['The disk holds', `${roughLength(days)} of profiles${advice}`]];
}

function roughLength(days: number): string {
  if (days < 0.1) return 'less than 3 hours';
  if (days > 1000) return 'more than 1,000 days';
  return `about ${days.toFixed(days < 10 ? 1 : 0)} days`;
}
