/** The spread of the server's rates and levels over the steps that have data. */

import type { Point, Series } from '../api/quantities';

export function highestValue(points: readonly Point[]): number {
  return points.reduce((highest, { value }) => Math.max(highest, value), 0);
}

export function standardDeviation({ points, summary }: Series): number {
  const squares = points.reduce((sum, { value }) => sum + (value - summary.mean) ** 2, 0);
  return Math.sqrt(squares / (points.length || 1));
}

/**
 * The standard error of the cost for each instance. It is estimated from the differences between neighbouring steps,
 * so that a deploy or a daily curve within the range hardly counts as variation.
 */
export function standardError(points: readonly Point[]): number {
  const costs = points.map(({ value, instances }) => value / (instances || 1));
  if (costs.length < 2) return 0;
  const squares = costs.slice(1).reduce((sum, cost, i) => sum + (cost - (costs[i] ?? 0)) ** 2, 0);
  return Math.sqrt(squares / (2 * (costs.length - 1)) / costs.length);
}
