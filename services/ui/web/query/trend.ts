/** Places a service within the bounds that the server has set for its change. */

import type { Series, SeriesSummary } from '../api/quantities';

export type Trend = 'grew' | 'shrank' | 'usual' | 'silent' | 'unknown';

/** `until` is the latest time that can have data. */
export function trendOf(today: Series | undefined, baseline: SeriesSummary | undefined, until: number): Trend {
  if (!today) return 'silent';
  const { summary, bounds } = today;
  // A recorded command is expected to end.
  if (!bounds || (summary.isShortRun && !baseline)) return 'unknown';
  if (until > bounds.silentAfter) return 'silent';
  if (!baseline) return 'unknown';
  if (baseline.mean < bounds.lowestBaseline) return 'grew';
  return baseline.mean > bounds.highestBaseline ? 'shrank' : 'usual';
}
