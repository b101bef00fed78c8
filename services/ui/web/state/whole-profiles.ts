/** A profile does not say when its samples were taken. A part of its time shows only that part of a stall, wherever the stall was. */

import { isRequest, type Selection, typeOf } from '../api/querier';
import { INSTANCE_LABELS } from '../query/constants';
import { MINUTE, type Range } from '../query/time';
import { useLoad } from './load';
import { location } from './location';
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

function mayCutProfiles(selection: Selection): boolean {
  const { range, profiles } = selection;
  if (isRequest(selection) || profiles?.length) return false;
  return typeOf(selection).cumulative && range.end - range.start < LONGEST_INTERVAL;
}

export interface Widening {
  asked: Range;
  /** The time of the whole profiles. */
  widened: Range;
  /** The user keeps the asked range. */
  isExact: boolean;
}

/** `selection` is absent until its range is known, and `widening` unless the asked one is too short. After a failure, the range stays. */
export function useWholeProfiles(asked: Selection | undefined): {
  selection?: Selection | undefined;
  widening?: Widening;
} {
  const short = asked && mayCutProfiles(asked) ? { ...asked, filter: undefined } : undefined;
  const question = short && `${tenant.value} ${JSON.stringify(short)}`;
  const { data, error } = useLoad(question, async (signal) => (short ? loadRange(short, signal) : null), question);
  if (short && data === undefined && !error) return {};
  if (!asked || !data) return { selection: asked };
  const isExact = location.value.params.get('widen') === '0';
  return {
    selection: isExact ? asked : { ...asked, range: data },
    widening: { asked: asked.range, widened: data, isExact },
  };
}
