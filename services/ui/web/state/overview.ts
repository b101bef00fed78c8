/** The rows of the page Services. The number of queries depends on the profile types, and not on the services. */

import { isSparse, type Series, type SeriesSummary } from '../api/quantities';
import { compareTypes, isHeap, type ProfileType, profileType } from '../query/profile-type';
import { formatSelector, type Matcher } from '../query/selector';
import { DAY, MINUTE, type Range } from '../query/time';
import { type Trend, trendOf } from '../query/trend';
import { type Services, typesOf } from './services';
import { querier } from './session';

/** A sparkline has one step for so many steps of a timeline. */
const COARSER = 4;

export interface ServiceRow {
  service: string;
  type: ProfileType;
  today: Series | undefined;
  /** The same range a day earlier. */
  yesterday: SeriesSummary | undefined;
  trend: Trend;
  /** The memory in use, in bytes. */
  memory: number | undefined;
}

export interface Overview {
  rows: ServiceRow[];
  /** The range with the step of the points. */
  range: Range;
  /** The label filter. */
  matchers: Matcher[];
  /** The mean of all services for each profile type. A row has its share of that. */
  means: ReadonlyMap<string, number>;
}

export function dayBefore(range: Range): Range {
  return { ...range, start: range.start - DAY, end: range.end - DAY };
}

/** Lists the services that have the `chosen` type, or each service with its most useful type. */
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
  const byService = async (type: string, range: Range, step: number) => {
    const selection = { type, selector: formatSelector(matchers), range };
    const answer = await querier.quantities(selection, { step, group: 'service_name' }, signal);
    return { ...answer, series: new Map(answer.groups.map((one) => [one.labels.service_name ?? '', one])) };
  };
  const types = new Map([...services].map(([service, ids]) => [service, ids.map(profileType).sort(compareTypes)]));
  const asked = chosen ? [chosen] : [...new Set([...types.values()].flatMap(([main]) => (main ? [main.id] : [])))];
  // A longer range would be compared with itself, for the most part.
  const comparable = end - start <= DAY;
  const heaps = typesOf(services, '').filter(isHeap);
  const [memories, ...answers] = await Promise.all([
    Promise.all(heaps.map((id) => byService(id, range, 0))),
    ...asked.map((id) =>
      Promise.all([byService(id, range, range.step), comparable ? byService(id, dayBefore(range), 0) : undefined]),
    ),
  ]);
  const rows = new Map<string, ServiceRow>();
  for (const [{ type, series }, before] of answers.sort(([a], [b]) => compareTypes(a.type, b.type))) {
    for (const service of new Set([...series.keys(), ...(before?.series.keys() ?? [])])) {
      const own = types.get(service);
      if (rows.has(service) || (!chosen && own && own[0]?.id !== type.id)) continue;
      const [today, earlier] = [series.get(service), before?.series.get(service)?.summary];
      const yesterday = earlier && !isSparse(earlier, range) ? earlier : undefined;
      const trend = trendOf(today, yesterday, Math.min(now, end));
      const memory = memories.map((heap) => heap.series.get(service)).find(Boolean)?.summary.mean;
      rows.set(service, { service, type, today, yesterday, trend, memory });
    }
  }
  const means = new Map(answers.map(([{ type, total }]) => [type.id, total.summary.mean]));
  return { rows: [...rows.values()], range, matchers, means };
}
