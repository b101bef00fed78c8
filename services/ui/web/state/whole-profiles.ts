/** A profile does not say when its samples were taken. A part of its time shows only that part of a stall, wherever the stall was. */

import type { Selection } from '../api/querier';
import { MINUTE, type Range } from '../query/time';
import { INSTANCE_LABELS } from './glance';
import { useLoad } from './load';
import { querier, tenant } from './session';

/** Agents send a profile at least this often, so a longer range needs no lookup. */
const LONGEST_INTERVAL = MINUTE;
/** The range grows by at most this much on each side. */
const REACH = 2 * LONGEST_INTERVAL;
/** The profiles of so many instances are made whole, the most expensive first. */
const MOST_INSTANCES = 20;
/** Durations vary a little, so a range counts as shorter only below this part of a profile. */
const SHORTER = 0.9;
const SECOND = 1000;

async function loadRange(selection: Selection, signal: AbortSignal): Promise<Range | null> {
  const { range } = selection;
  const options = { step: SECOND, exemplars: true, group: INSTANCE_LABELS, limit: MOST_INSTANCES };
  const { groups } = await querier.quantities(selection, options, signal);
  const atEnds = groups.flatMap(({ points }) => [points[0]?.profile ?? '', points.at(-1)?.profile ?? '']);
  const profiles = [...new Set(atEnds)].filter(Boolean);
  if (profiles.length === 0) return null;
  const around = { ...range, start: range.start - REACH, end: range.end + REACH };
  const { total } = await querier.quantities({ ...selection, range: around, profiles }, {}, signal);
  const { firstTime, lastTime, profiledSeconds } = total.summary;
  const duration = (profiledSeconds * SECOND) / profiles.length;
  if (range.end - range.start >= SHORTER * duration) return null;
  return { start: Math.min(range.start, firstTime), end: Math.max(range.end, lastTime), step: SECOND };
}

/** `widened` is the time of the whole profiles, if the range is shorter than they are. After a failure, the range stays. */
export function useWholeProfiles(selection: Selection | undefined): {
  isPending: boolean;
  widened?: Range | undefined;
} {
  const short = selection && selection.range.end - selection.range.start < LONGEST_INTERVAL ? selection : undefined;
  const question = short && `${tenant.value} ${JSON.stringify(short)}`;
  const { data, error } = useLoad(question, async (signal) => (short ? loadRange(short, signal) : null), question);
  return { isPending: short !== undefined && data === undefined && !error, widened: data ?? undefined };
}
