/** Says what was searched, and when. An empty list is called good news only if a service could be examined. */

import { isOutage } from '../api/client';
import { type Current, countExamined } from '../api/regressions';
import { JUDGED_HISTORY_MS } from '../query/constants';
import { formatPeriod, MINUTE, roughly } from '../query/time';
import type { FleetAdvice } from '../state/advice';
import type { Analysis } from '../state/analysis';
import { countOf } from '../state/chart';
import type { Loaded } from '../state/load';
import { utc } from '../state/session';
import { now } from '../state/time';

const describeUnjudged = (services = 0) => (services > 0 ? `Not judged: ${countOf(services, 'service')}. ` : '');

/** `oldest` is the time of the tenant's first profile. */
function describeStart(oldest: number | undefined): string | undefined {
  const wait = oldest ? oldest + JUDGED_HISTORY_MS - now.value : 0;
  if (wait <= 0) return undefined;
  return `Judging starts in about ${roughly(wait)}, when the first profiles are ${JUDGED_HISTORY_MS / MINUTE} minutes old.`;
}

export function describeStored({ data, error }: Loaded<Current>, oldest: number | undefined): string {
  // The page has one banner for an outage.
  if (error) return `The stored regressions are not available. ${isOutage(error) ? '' : error.message}`;
  if (!data) return '';
  if (!data.enabled) return 'The continuous search for regressions is off.';
  const isClear = data.regressions.every(({ state }) => state !== 'open');
  const judged = data.services?.judged;
  if (!isClear && (!data.evaluatedAtMs || judged === 0)) return 'These findings are from earlier profiles.';
  if (!data.evaluatedAtMs) return describeStart(oldest) ?? 'The first search for regressions is still to come.';
  const age = now.value - data.evaluatedAtMs;
  const when = age < MINUTE ? 'just now' : `${roughly(age)} ago`;
  if (judged === 0) return describeStart(oldest) ?? 'No service has enough recent profiles to find a regression.';
  const services = judged ? countOf(judged, 'service') : 'the services';
  const unjudged = describeUnjudged(data.services?.notJudged);
  return isClear ? `${unjudged}No regression in ${services}, examined ${when}.` : `Examined ${services} ${when}.`;
}

/** `hasOpen` says that the list has open findings, which may be stored ones. */
export function describeAnalysis({ period, report, error }: Analysis, hasOpen: boolean): string {
  if (error) return 'The search for regressions failed.';
  if (!report) return 'Looking for regressions…';
  const { examined, others } = countExamined(report);
  const services = countOf(examined, 'service');
  const time = formatPeriod(period, utc.value);
  if (report.regressions.length > 0) return `Searched ${countOf(examined + others, 'service')} for ${time}.`;
  if (hasOpen) return `The search for ${time} has added nothing to the stored findings.`;
  if (examined === 0) return `No service could be examined for ${time}.`;
  return `${describeUnjudged(others)}No regression in ${services} for ${time}.`;
}

export function describeAdvice({ data, error, loading, ask }: FleetAdvice): string {
  if (error) return isOutage(error) ? '' : `Waste could not be searched. ${error.message}`;
  if (!data) return loading ? 'Looking for waste…' : '';
  const storedPeriod = ask ? formatPeriod({ start: data.fromMs, end: data.untilMs }, utc.value) : '';
  if (data.advice.length > 0) return storedPeriod && `Waste is that of ${storedPeriod}.`;
  if (data.judged === 0) return '';
  return `No well-known waste in ${countOf(data.judged, 'service')}${storedPeriod && ` for ${storedPeriod}`}.`;
}
