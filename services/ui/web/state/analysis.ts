/** The last search for regressions that the user has asked for. The tab keeps its result, so a reload does not repeat it. */

import { signal } from '@preact/signals';
import type { RegressionReport } from '../api/answers';
import { type Report, readReport } from '../api/regressions';
import type { Period } from '../query/time';
import { identity, regressions, tenant } from './session';

const KEY = 'flamestore-analysis';

export interface Analysis {
  /** A selector; empty for all services. */
  query: string;
  period: Period;
  report?: Report;
  error?: Error;
}

interface Run {
  owner: string;
  analysis: Analysis;
  running?: AbortController;
}

/** `answer` is the server's own, so that a later version of the UI can read it too. */
interface Kept extends Pick<Analysis, 'query' | 'period'> {
  owner: string;
  answer: RegressionReport;
}

const currentOwner = () => JSON.stringify([identity.value.name, tenant.value]);

function restore(): Run | undefined {
  try {
    const kept: Kept | null = JSON.parse(sessionStorage.getItem(KEY) ?? 'null');
    if (!kept) return undefined;
    return { owner: kept.owner, analysis: { query: kept.query, period: kept.period, report: readReport(kept.answer) } };
  } catch {
    return undefined;
  }
}

function keep(kept: Kept | undefined) {
  try {
    if (kept) sessionStorage.setItem(KEY, JSON.stringify(kept));
    else sessionStorage.removeItem(KEY);
  } catch {
    // A browser that stores nothing forgets with the page.
  }
}

const latest = signal(restore());

/** The last analysis of this user and tenant, if its period overlaps `shown`. */
export function analysisOf(shown: Period | undefined): Analysis | undefined {
  if (!shown || latest.value?.owner !== currentOwner()) return undefined;
  const { analysis } = latest.value;
  return analysis.period.start < shown.end && shown.start < analysis.period.end ? analysis : undefined;
}

export function dropAnalysis() {
  latest.value?.running?.abort();
  latest.value = undefined;
  keep(undefined);
}

export async function analyse(query: string, { start, end }: Period) {
  dropAnalysis();
  const owner = currentOwner();
  const asked = { query, period: { start, end } };
  const running = new AbortController();
  latest.value = { owner, analysis: asked, running };
  try {
    const answer = await regressions.detect(query, asked.period, running.signal);
    if (running.signal.aborted) return;
    latest.value = { owner, analysis: { ...asked, report: readReport(answer) } };
    keep({ owner, ...asked, answer });
  } catch (error) {
    if (running.signal.aborted) return;
    latest.value = { owner, analysis: { ...asked, error: error instanceof Error ? error : new Error(String(error)) } };
  }
}
