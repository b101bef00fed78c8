import type { Series } from '../api/quantities';
import { MINUTE, type Range } from './time';

/** The server counts a gap of up to this length as idle time, once the next profile has arrived. */
const LONGEST_IDLE = 15 * MINUTE;
/** A step is a spike if it is so many times as high as all others. */
const SPIKE_FACTOR = 1.25;

/**
 * The newest step of a rate lacks the idle time after its last profile, so a worker's burst looks like a spike. Such a step is
 * left out, unless it stays a spike when the rest of it is idle.
 */
export function withoutFalseSpike<S extends Series>(series: S, { end, step }: Range, now: number): S {
  const { summary } = series;
  const last = series.points.at(-1);
  const points = series.points.slice(0, -1);
  if (!last || points.length === 0 || now - summary.lastTime > LONGEST_IDLE) return series;
  const known = summary.lastTime - last.time;
  const whole = Math.min(step, end - last.time, known + LONGEST_IDLE);
  const highest = Math.max(...points.map(({ value }) => value));
  const spike = SPIKE_FACTOR * highest;
  if (last.value <= spike || (last.value * known) / whole > spike) return series;
  return { ...series, points, summary: { ...summary, highest } };
}
