/**
 * Moves long ranges to the borders of the server's summaries. These have the load of each minute, and the functions of each hour
 * and day. The server reads any other part from blocks, where some minutes can cost as much as their whole day.
 */

import { FEW_SERVICES, SHORTEST_SUMMARY_MS } from './constants';
import { DAY, HOUR, MINUTE, type Period, type Range } from './time';

/** From this length, a request has whole hours, which changes its range by at most a sixth. The server judges what it reads. */
const MANY_HOURS = 12 * HOUR;

const floor = (time: number, unit: number) => Math.floor(time / unit) * unit;
const ceil = (time: number, unit: number) => Math.ceil(time / unit) * unit;

/** Long steps start at whole minutes. The range keeps its length, in whole steps. */
export function rangeOfTimeline(range: Range): Range {
  const { step } = range;
  if (step < SHORTEST_SUMMARY_MS) return range;
  const end = ceil(range.end, MINUTE);
  return { start: end - ceil(range.end - range.start, step), end, step };
}

/** The history of a function has a point for each UTC day over weeks, and for each hour over days. They cover the range. */
export function rangeOfHistory(range: Range): Range {
  const length = range.end - range.start;
  if (length < 2 * DAY) return range;
  const step = length >= 14 * DAY ? DAY : HOUR;
  return { start: floor(range.start, step), end: ceil(range.end, step), step };
}

/** The whole hours that cover a long period, and so have all its functions. */
export function rangeOfKinds({ start, end }: Period): Period {
  return end - start < MANY_HOURS ? { start, end } : { start: floor(start, HOUR), end: ceil(end, HOUR) };
}

/**
 * Advice for a long period has its whole hours, and the current one. For a large fleet it keeps to the summaries of five minutes,
 * so a refresh seldom asks again. A past period of few services stays as it was chosen.
 */
export function rangeOfAdvice({ start, end }: Period, services: number, now: number): Period {
  const length = end - start;
  const unit = services > FEW_SERVICES && length >= 2 * SHORTEST_SUMMARY_MS ? SHORTEST_SUMMARY_MS : 1;
  if (length < MANY_HOURS || (end < now && services <= FEW_SERVICES))
    return { start: floor(start, unit), end: floor(end, unit) };
  return { start: ceil(start, HOUR), end: end < now ? floor(end, HOUR) : ceil(end, HOUR) };
}
