/** The stored regressions, the analysis that the user has asked for, and the regression that an address names. */

import { signal } from '@preact/signals';
import type { Current, Regression, Report } from '../api/regressions';
import { DEMO } from '../demo/fleet';
import { demoFindings } from '../demo/incidents';
import { HOUR, MINUTE, type Period, parseTime, type Span } from '../query/time';
import { type Loaded, useLoad } from './load';
import { href, location } from './location';
import { readQuery, writeQuery } from './selection';
import { regressions, tenant, utc } from './session';
import { now, span } from './time';

/** The estimated start of a regression moves between analyses. A larger distance means another occurrence. */
const SAME_START = HOUR;

/** The stored regressions, and those of the demo for the `services` that the page shows. `undefined` asks nothing. */
export function useCurrent(services: readonly string[] | undefined): Loaded<Current> {
  const ofDemo = DEMO.services.filter((name) => services?.includes(name));
  return useLoad(
    services && `${tenant.value} current ${ofDemo}`,
    async (signal) => {
      const [stored, found] = await Promise.all([regressions.current(signal), demoFindings(ofDemo, signal)]);
      return { ...stored, regressions: [...stored.regressions, ...found] };
    },
    tenant.value,
  );
}

export interface Analysis {
  /** Empty for all services. */
  service: string;
  period: Period;
  report?: Report;
  error?: Error;
}

interface Run {
  tenant: string;
  span: Span;
  analysis: Analysis;
  running: AbortController;
}

/** The last run outlives the page, so that Back returns to its result. A refresh does not repeat it. */
const latest = signal<Run | undefined>(undefined);

/** The analysis of the tenant and the time range shown, if the user has asked for one. */
export function analysis(): Analysis | undefined {
  const [run, { from, until }] = [latest.value, span.value];
  return run?.tenant === tenant.value && run.span.from === from && run.span.until === until ? run.analysis : undefined;
}

export function dropAnalysis() {
  latest.value?.running.abort();
  latest.value = undefined;
}

export async function analyse(service: string, period: Period) {
  dropAnalysis();
  const started = {
    tenant: tenant.value,
    span: span.value,
    analysis: { service, period },
    running: new AbortController(),
  };
  latest.value = started;
  const query = service && writeQuery({ type: '', service, matchers: [] });
  const outcome = await regressions.detect(query, period, started.running.signal).then(
    (report) => ({ report }),
    (error: Error) => ({ error }),
  );
  if (latest.value === started) latest.value = { ...started, analysis: { service, period, ...outcome } };
}

/** `period` is the range of the analysis that found it. A stored regression has none. */
export function regressionAddress(one: Regression, period?: Period): string {
  const { params } = location.value;
  return href('regression', {
    service: one.service,
    type: one.type.id,
    function: one.function,
    since: String(one.since),
    version: one.version,
    workload: one.workload,
    notice: one.isNotice ? '1' : '',
    ...(period && { from: String(period.start), until: String(period.end) }),
    tenant: params.get('tenant'),
    utc: params.get('utc'),
  });
}

/** The regression that an address names. `since` is 0 if it names no time. */
export interface Wanted extends Pick<Regression, 'service' | 'function' | 'version' | 'workload' | 'since'> {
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
    version: text('version'),
    workload: text('workload'),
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

function pick(all: readonly Regression[], wanted: Wanted): Regression | undefined {
  const fitting = all.filter(
    (one) =>
      one.service === wanted.service &&
      one.type.id === wanted.type &&
      one.function === wanted.function &&
      (!wanted.version || one.version === wanted.version) &&
      (!wanted.workload || !one.workload || one.workload === wanted.workload) &&
      (!wanted.since || Math.abs(one.since - wanted.since) <= SAME_START),
  );
  // An address without a time means the current regression, and the open ones are first.
  return (wanted.since ? fitting.find(({ version }) => version === wanted.version) : undefined) ?? fitting[0];
}

export interface Found {
  regression: Regression | undefined;
  /** Only a stored regression can be accepted. */
  stored: boolean;
}

/** Takes the regression from the stored ones or from the last analysis. Otherwise it analyses the service. */
export async function findRegression(wanted: Wanted, signal: AbortSignal): Promise<Found> {
  // A query over several tenants has no stored regressions, and the analysis reports any other failure.
  const current = await regressions.current(signal).catch(() => undefined);
  const stored = pick(current?.regressions ?? [], wanted);
  if (stored) return { regression: stored, stored: true };
  const last = latest.value?.tenant === tenant.value ? latest.value.analysis : undefined;
  const known = last?.period.end === wanted.period.end ? pick(last.report?.regressions ?? [], wanted) : undefined;
  const regression = known ?? pick((await regressions.detect(wanted.query, wanted.period, signal)).regressions, wanted);
  return { regression, stored: false };
}
