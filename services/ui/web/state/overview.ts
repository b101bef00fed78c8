/** The rows of the page Services. The number of queries depends on the profile types, and not on the services. */

import type { LeftOut } from '../api/answers';
import type { Series, SeriesSummary } from '../api/quantities';
import { typeFields } from '../api/querier';
import { resolveType } from '../api/query-text';
import { compareTypes, type ProfileType, profileType, sumOf } from '../query/profile-type';
import { formatSelector, isFullType, type Matcher } from '../query/selector';
import { DAY, HOUR, MINUTE, type Range } from '../query/time';
import { type Trend, trendOf } from '../query/trend';
import { haveOneUnit } from '../query/units';
import type { Services } from './services';
import { client, querier } from './session';

/** A sparkline has one step for so many steps of a timeline. */
const COARSER = 4;
const MEMORY = 'inuse_space';

export interface ServiceRow {
  service: string;
  type: ProfileType;
  today: Series | undefined;
  /** Its value in the column of each type. */
  columns: Map<ProfileType, Series | undefined>;
  /** The same range a day earlier. */
  yesterday: SeriesSummary | undefined;
  trend: Trend;
  memory: Series | undefined;
}

export interface Overview {
  rows: ServiceRow[];
  /** The range with the step of the points. */
  range: Range;
  /** The label filter. */
  matchers: Matcher[];
  /** The types of the rows, the most useful first. */
  types: ProfileType[];
  /** The type of the column for the live heap. It is one of `types` if a service has nothing else. */
  memoryType: ProfileType;
  /** The profiles of second profilers that the first column lacks. */
  leftOut: LeftOut[];
}

export function dayBefore(range: Range): Range {
  return { ...range, start: range.start - DAY, end: range.end - DAY };
}

/** Lists the services that have the `chosen` type, or else each service with its CPU time, or with its most useful type. */
export async function loadOverview(
  services: Services,
  chosen: string,
  matchers: Matcher[],
  { start, end, step }: Range,
  now: number,
  signal: AbortSignal,
): Promise<Overview> {
  // Summaries have whole minutes. A rest of some seconds would be read from the samples of all services.
  const grid = end - start >= 30 * MINUTE ? MINUTE : 1;
  const last = Math.ceil(end / grid) * grid;
  const range = { start: last - Math.floor((end - start) / grid) * grid, end: last, step: step * COARSER };
  const selector = formatSelector(matchers);
  const byService = async (id: string, range: Range, { step = 0, latest = false }) => {
    const { type, leftOut } = isFullType(id)
      ? { type: profileType(id), leftOut: [] }
      : await resolveType(client, id + selector, range, signal);
    const selection = { ...typeFields(type), selector, range };
    const options = { step, group: 'service_name', latest, ...(step > 0 && { trendBounds: true }) };
    const answer = await querier.quantities(selection, options, signal);
    return {
      type: answer.type,
      leftOut,
      series: new Map(answer.groups.map((one) => [one.labels.service_name ?? '', one])),
    };
  };
  // A longer range would be compared with itself, for the most part.
  const comparable = end - start <= DAY;
  const bothDays = async (id: string) => {
    const [today, before] = await Promise.all([
      byService(id, range, { step: range.step, latest: true }),
      comparable ? byService(id, dayBefore(range), {}) : undefined,
    ]);
    const earlier = before && haveOneUnit(before.type, today.type) ? before : undefined;
    // The links to yesterday need a type that both days have.
    const type = earlier && earlier.type.id !== today.type.id ? sumOf(id, today.type.storedId) : today.type;
    return { id, type, leftOut: today.leftOut, series: today.series, earlier: earlier?.series };
  };
  // The column has only the latest value, so only the end of a long range is read for it.
  const recentStart = Math.ceil(Math.min(end, now) / MINUTE) * MINUTE - HOUR;
  const recent = step > MINUTE ? { ...range, start: recentStart, end: recentStart + HOUR } : range;
  const [memory, first] = await Promise.all([byService(MEMORY, recent, { latest: true }), bothDays(chosen || 'cpu')]);
  const others = new Map<string, string>();
  for (const [service, ids] of chosen ? [] : services) {
    const [main] = ids.map(profileType).sort(compareTypes);
    if (!main || first.series.has(service) || haveOneUnit(main, first.type)) continue;
    others.set(service, memory.series.has(service) && haveOneUnit(main, memory.type) ? MEMORY : main.id);
  }
  const answers = [first, ...(await Promise.all([...new Set(others.values())].map(bothDays)))];
  const rows = new Map<string, ServiceRow>();
  for (const answer of answers) {
    const { type, series, earlier } = answer;
    for (const service of new Set([...series.keys(), ...(earlier?.keys() ?? [])])) {
      if (others.get(service) !== (answer === first ? undefined : answer.id)) continue;
      const today = series.get(service);
      const before = earlier?.get(service)?.summary;
      const yesterday = before?.isSparse ? undefined : before;
      const trend = trendOf(today, yesterday, Math.min(now, end));
      const columns = new Map(answers.map((one) => [one.type, one.series.get(service)]));
      rows.set(service, {
        service,
        type,
        today,
        columns,
        yesterday,
        trend,
        memory: memory.series.get(service),
      });
    }
  }
  const types = [...new Set([...rows.values()].map(({ type }) => type))].sort(compareTypes);
  const memoryType = answers.find(({ id }) => id === MEMORY)?.type ?? memory.type;
  // Types in other units have their own columns.
  const leftOut = first.leftOut.filter((one) => haveOneUnit(profileType(one.profileType), first.type));
  return { rows: [...rows.values()], range, matchers, types, memoryType, leftOut };
}
