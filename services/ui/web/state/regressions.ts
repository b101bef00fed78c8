/** The findings that a page knows without reading profiles, and the one that an address names. */

import { fallBackTo } from '../api/client';
import { type Current, type Regression, readReport, type Search } from '../api/regressions';
import { SAME_START_MS } from '../query/constants';
import { HOUR, MINUTE, type Period, parseTime } from '../query/time';
import { type Analysis, analysisOf } from './analysis';
import { deploymentParams, isInDeployment, isNamedBy, readDeployment } from './deployment';
import { type Loaded, useLoad } from './load';
import { href, location } from './location';
import { readQuery, writeQuery } from './selection';
import { regressions, severalTenants, tenant, utc } from './session';
import { now } from './time';

/** The stored regressions. Several tenants together have none. */
export function useCurrent(isWanted = true): Loaded<Current> {
  const asks = isWanted && severalTenants.value.length === 0;
  return useLoad(asks ? 'current' : undefined, (signal) => regressions.current(signal), tenant.value);
}

export interface Finding extends Regression {
  /** The range of the analysis that found it. A stored one has none. */
  period?: Period | undefined;
}

/** The stored findings, and the others of an analysis. One that is in both keeps its stored size. */
export function findingsOf(current: Current | undefined, analysis: Analysis | undefined): Finding[] {
  const stored = current?.regressions ?? [];
  const isStored = ({ id, sinceMs }: Regression) =>
    stored.some((one) => one.id === id && Math.abs(one.sinceMs - sinceMs) <= SAME_START_MS);
  const others = analysis?.report?.regressions.filter((one) => !isStored(one)) ?? [];
  return [...stored, ...others.map((one) => ({ ...one, period: analysis?.period }))];
}

export function regressionAddress(one: Finding): string {
  const { period } = one;
  const { params } = location.value;
  return href('regression', {
    service: one.service,
    type: one.type.id,
    function: one.function,
    file: one.file,
    since: String(one.sinceMs),
    version: one.version,
    workload: one.workload,
    ...deploymentParams(one.deployment),
    notice: one.isNotice ? '1' : '',
    ...(period && { from: String(period.start), until: String(period.end) }),
    tenant: params.get('tenant'),
    utc: params.get('utc'),
  });
}

/** The regression that an address names. `since` is 0 if it names no time. */
export interface Wanted extends Pick<Regression, 'service' | 'function' | 'file' | 'version' | 'workload'> {
  /** The values of its deployment, by their groups. */
  deployment: Record<string, string>;
  since: number;
  type: string;
  /** Selects the profiles to analyse. */
  query: string;
  /** The range to analyse if the regression is not stored. */
  period: Period;
  /** Whether the address names that range. */
  ranged: boolean;
}

export function readWanted(): Wanted {
  const { params } = location.value;
  const text = (name: string) => params.get(name) ?? '';
  const time = (name: string) => parseTime(text(name), now.value, utc.value) ?? 0;
  const [service, type, since] = [text('service'), text('type'), time('since')];
  const end = time('until') || (since ? Math.min(now.value, since + 2 * HOUR) : now.value);
  return {
    service,
    type,
    function: text('function'),
    file: text('file'),
    version: text('version'),
    workload: text('workload'),
    deployment: readDeployment(params),
    since,
    // A query that names a type makes it the main measure, which has other rules.
    query: writeQuery({
      type: params.has('notice') ? '' : type,
      service,
      matchers: readQuery(params.get('query')).matchers,
    }),
    period: { start: time('from') || Math.min(end - MINUTE, (since || end) - HOUR), end },
    ranged: time('until') > 0,
  };
}

/** An answer can have more or less of the path of a function, or none. */
function isSameFile(a = '', b = ''): boolean {
  return !a || !b || `/${a}`.endsWith(`/${b}`) || `/${b}`.endsWith(`/${a}`);
}

/** The link of an alert can have a function that a later analysis has replaced. */
function pick(all: readonly Regression[], wanted: Wanted): Regression | undefined {
  return (
    pickNamed(all, wanted, (one) => one.function === wanted.function && isSameFile(one.file, wanted.file)) ??
    pickNamed(all, wanted, (one) => one.formerFunctions?.includes(wanted.function) ?? false)
  );
}

function pickNamed(all: readonly Regression[], wanted: Wanted, isNamed: (one: Regression) => boolean) {
  const fitting = all.filter(
    (one) =>
      one.service === wanted.service &&
      one.type.id === wanted.type &&
      isNamed(one) &&
      (!wanted.version || one.version === wanted.version) &&
      (!wanted.workload || !one.workload || one.workload === wanted.workload) &&
      isInDeployment(one.deployment, wanted.deployment) &&
      (!wanted.since || Math.abs(one.sinceMs - wanted.since) <= SAME_START_MS),
  );
  const rank = ({ deployment }: Regression) => Number(!isNamedBy(deployment, wanted.deployment));
  fitting.sort((a, b) => rank(a) - rank(b));
  // An address without a time means the current regression, and the open ones are first.
  return (wanted.since ? fitting.find(({ version = '' }) => version === wanted.version) : undefined) ?? fitting[0];
}

export interface Found {
  regression: Regression | undefined;
  /** The other causes of its incident. */
  others: Finding[];
  /** The search that has listed it, unless it is stored. */
  search: Search | undefined;
}

function foundIn(all: readonly Regression[], wanted: Wanted, search?: Search): Found {
  const regression = pick(all, wanted);
  const incidentOf = ({ id, partOf }: Regression) => partOf ?? id;
  const isOther = (one: Regression) =>
    regression &&
    one.id !== regression.id &&
    one.state === regression.state &&
    incidentOf(one) === incidentOf(regression);
  return { regression, others: all.filter(isOther).map((one) => ({ ...one, period: search?.period })), search };
}

/** Takes the regression from the stored ones or from the last analysis. Otherwise it analyses the service. */
export async function findRegression(wanted: Wanted, signal: AbortSignal): Promise<Found> {
  // The analysis reports a failure.
  const current =
    severalTenants.value.length > 0 ? undefined : await regressions.current(signal).catch(fallBackTo(undefined));
  const stored = foundIn(current?.regressions ?? [], wanted);
  if (stored.regression) return stored;
  const last = analysisOf(wanted.period);
  const known =
    last?.period.end === wanted.period.end ? foundIn(last.report?.regressions ?? [], wanted, last) : undefined;
  if (known?.regression) return known;
  const report = readReport(await regressions.detect(wanted.query, wanted.period, signal));
  return foundIn(report.regressions, wanted, wanted);
}
