/** Finds the runs of a program that starts and ends, such as a recorded command. */

import { MAX_GAP_MS } from './constants';
import type { Period } from './time';

const SECOND = 1000;

/** The stretches of consecutive steps. `times` are the starts of the steps that have data, in order. */
export function runsOf(times: readonly number[], step: number): Period[] {
  const runs: Period[] = [];
  for (const time of times) {
    const last = runs.at(-1);
    if (last?.end === time) last.end = time + step;
    else runs.push({ start: time, end: time + step });
  }
  return runs;
}

/** The time beside a run that its period gets. A period of more than twice its length tells the server that the run has ended. */
function marginOf({ start, end }: Period, pause: number): number {
  // The server counts a short pause as idle time, which would lower the rate of a run beside it.
  return Math.floor(Math.min(pause / 2, pause > MAX_GAP_MS ? 2 * (end - start) + SECOND : SECOND));
}

/** Between two idle times, the server cannot tell that a run has ended. In periods of one length, rates differ as amounts do. */
function ofOneLength(older: Period, before: Period, last: Period) {
  const length = Math.max(before.end - before.start, last.end - last.start);
  const start = Math.max(older.end, before.end - length);
  const end = Math.min(start + length, last.start);
  return { left: { start, end }, right: { start: Math.max(end, last.end - length), end: last.end } };
}

/** A period for each of the last two runs. */
export function lastTwoRuns(runs: readonly Period[], range: Period): { left: Period; right: Period } | undefined {
  const [older, before, last] = [runs.at(-3), runs.at(-2), runs.at(-1)];
  if (!before || !last) return undefined;
  const pause = last.start - before.end;
  if (older && Math.max(pause, before.start - older.end) <= MAX_GAP_MS) return ofOneLength(older, before, last);
  const start = before.start - marginOf(before, older ? before.start - older.end : Infinity);
  return {
    left: { start: Math.max(range.start, start), end: before.end + marginOf(before, pause) },
    right: { start: last.start - marginOf(last, pause), end: Math.min(range.end, last.end + marginOf(last, Infinity)) },
  };
}
