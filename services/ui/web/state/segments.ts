/** The stretches of time that the timeline of a comparison shows: one, or two if the sides lie far apart. */

import { grid, type Period, type Range } from '../query/time';

/** The time that is shown before and after a selection, as a share of its length. */
const MARGIN = 0.5;
/** Sides further apart than this many times their length get a stretch each. */
const FAR = 2;

function around({ start, end }: Period, now: number): Range {
  const margin = (end - start) * MARGIN;
  return grid(start - margin, Math.max(end, Math.min(now, end + margin)));
}

function holds(segments: readonly Period[], side: Period): boolean {
  return segments.some(({ start, end }) => start <= side.start && side.end <= end);
}

/** `kept` is what was shown when a side was dragged: the chart stays as it is while both sides are within. */
export function segmentsOf(left: Period, right: Period, now: number, kept: string | null = null): Range[] {
  const before = readSegments(kept);
  if (before.length > 0 && holds(before, left) && holds(before, right)) return before;
  const [first, second] = left.start <= right.start ? [left, right] : [right, left];
  const longest = Math.max(left.end - left.start, right.end - right.start);
  if (second.start - first.end > FAR * longest) return [around(first, now), around(second, now)];
  return [around({ start: first.start, end: Math.max(first.end, second.end) }, now)];
}

export function formatSegments(segments: readonly Period[]): string {
  return segments.map(({ start, end }) => `${start}-${end}`).join(',');
}

export function readSegments(text: string | null): Range[] {
  const read = [...(text ?? '').matchAll(/(\d{12,14})-(\d{12,14})/g)].map(
    ([, a, b]) => [Number(a), Number(b)] as const,
  );
  return read.every(([start, end]) => start < end) ? read.slice(0, 2).map(([start, end]) => grid(start, end)) : [];
}
