/** The rows of the page Services. Two queries for each profile type fill them, whatever the number of services. */

import { isSparse, type Series, type SeriesSummary } from '../api/quantities';
import { compareTypes, type ProfileType, profileType } from '../query/profile-type';
import { DAY, type Range } from '../query/time';
import { type Trend, trendOf } from '../query/trend';
import type { Services } from './services';
import { querier } from './session';

/** A sparkline has one step for so many steps of a timeline. */
const COARSER = 4;

export interface ServiceRow {
  service: string;
  type: ProfileType;
  types: ProfileType[];
  today: Series | undefined;
  /** The same range a day earlier. */
  yesterday: SeriesSummary | undefined;
  trend: Trend;
}

export interface Overview {
  rows: ServiceRow[];
  /** The range with the step of the points. */
  range: Range;
}

export function dayBefore(range: Range): Range {
  return { ...range, start: range.start - DAY, end: range.end - DAY };
}

async function byService(type: string, range: Range, step: number, signal: AbortSignal) {
  const answer = await querier.quantities({ type, selector: '{}', range }, { step, group: 'service_name' }, signal);
  return { type: answer.type, series: new Map(answer.groups.map((one) => [one.labels.service_name ?? '', one])) };
}

/** Lists the services that have the `chosen` type, or each service with its most useful type. */
export async function loadOverview(
  services: Services,
  chosen: string,
  { start, end, step }: Range,
  now: number,
  signal: AbortSignal,
): Promise<Overview> {
  const range = { start, end, step: step * COARSER };
  const types = new Map([...services].map(([service, ids]) => [service, ids.map(profileType).sort(compareTypes)]));
  const asked = chosen ? [chosen] : [...new Set([...types.values()].flatMap(([main]) => (main ? [main.id] : [])))];
  // A longer range would be compared with itself, for the most part.
  const comparable = end - start <= DAY;
  const answers = await Promise.all(
    asked.map((id) =>
      Promise.all([
        byService(id, range, range.step, signal),
        comparable ? byService(id, dayBefore(range), 0, signal) : undefined,
      ]),
    ),
  );
  const rows = new Map<string, ServiceRow>();
  for (const [{ type, series }, before] of answers.sort(([a], [b]) => compareTypes(a.type, b.type))) {
    for (const service of new Set([...series.keys(), ...(before?.series.keys() ?? [])])) {
      const own = types.get(service);
      if (rows.has(service) || (!chosen && own && own[0]?.id !== type.id)) continue;
      const [today, earlier] = [series.get(service), before?.series.get(service)?.summary];
      const yesterday = earlier && !isSparse(earlier, range) ? earlier : undefined;
      const trend = trendOf(today, yesterday, Math.min(now, end));
      rows.set(service, { service, type, types: own ?? [], today, yesterday, trend });
    }
  }
  return { rows: [...rows.values()], range };
}
