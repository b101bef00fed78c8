/** Sorts the changes of services into those worth a look and the others. */

import type { Point, Series, SeriesSummary } from '../api/quantities';
import { USUAL_DURATION_MS } from './constants';

export type Trend = 'grew' | 'shrank' | 'usual' | 'silent' | 'unknown';

/** Smaller changes are usual, however steady a service is. */
const LEAST_CHANGE = 0.05;
/** Changes within so many standard errors are usual. */
const ERRORS = 3;
/** A service is silent after so many of its own intervals without data, and after the usual duration of any profile. */
const MISSED_PROFILES = 3;

/**
 * The standard error of the total cost. It is estimated from the differences between neighbouring steps,
 * so that a deploy or a daily curve within the range hardly counts as variation.
 */
function standardError(points: readonly Point[]): number {
  const costs = points.map(({ value }) => value);
  if (costs.length < 2) return 0;
  const squares = costs.slice(1).reduce((sum, cost, i) => sum + (cost - (costs[i] ?? 0)) ** 2, 0);
  return Math.sqrt(squares / (2 * (costs.length - 1)) / costs.length);
}

function isSilent({ firstTime, lastTime, profiles, instances }: SeriesSummary, until: number): boolean {
  const interval = (lastTime - firstTime) / Math.max(1, profiles / (instances || 1));
  return until - lastTime > Math.max(USUAL_DURATION_MS, MISSED_PROFILES * interval);
}

/** Compares the total cost with that of a baseline. `until` is the latest time that can have data. */
export function trendOf(today: Series | undefined, baseline: SeriesSummary | undefined, until: number): Trend {
  // A recorded command is expected to end.
  if (today?.summary.isShortRun && !baseline) return 'unknown';
  if (!today || isSilent(today.summary, until)) return 'silent';
  if (!baseline) return 'unknown';
  const change = today.summary.mean - baseline.mean;
  // The baseline is taken to vary as much as today, which saves loading its points.
  const noise = Math.max(LEAST_CHANGE * baseline.mean, ERRORS * Math.SQRT2 * standardError(today.points));
  if (Math.abs(change) <= noise) return 'usual';
  return change > 0 ? 'grew' : 'shrank';
}
