/** The words around a finding. Its sentence and its size come from the server, and are shown as they are. */

import type { FindingAcceptance, Topic } from '../api/answers';
import type { Regression } from '../api/regressions';
import { shortName } from '../flame/names';
import { formatInstant, roughly } from '../query/time';
import { countOf } from '../state/chart';

export const NOTICE = 'A notice: by default it raises no alert.';

export const TOPICS: Record<Topic, string> = {
  slower: 'Slower',
  leak: 'Leak',
  lock: 'Lock',
  waiting: 'Waiting',
  allocations: 'Allocations',
};

/** A longer name loses its package, which would fill the line. */
const LONGEST_NAME = 50;

/** The server's words for the cause, with long names shortened. */
export function shortCause({ cause = '', caller = '', call = '', function: name }: Regression): string {
  const long = [caller, call, name].filter((one) => one.length > LONGEST_NAME);
  return long.reduce((text, one) => text.replace(one, () => shortName(one)), cause);
}

/** Only these have the colour of a regression. */
export const isOpenRegression = ({ state, isNotice }: Regression) => state === 'open' && !isNotice;

export const toneOfFindings = (findings: readonly Regression[]) => (findings.some(isOpenRegression) ? 'grew' : 'quiet');

/** `2 regressions`, or the notices if there is no other finding. */
export function countFindings(open: readonly Regression[]): string {
  const regressions = open.filter(isOpenRegression).length;
  return regressions > 0 ? countOf(regressions, 'regression') : countOf(open.length, 'notice');
}

/** The time from which a chart has the band of a regression. */
export function startOfRegressions(findings: readonly Regression[]): number | undefined {
  const starts = findings.filter(isOpenRegression).map(({ sinceMs }) => sinceMs);
  return starts.length > 0 ? Math.min(...starts) : undefined;
}

/** The part of the service to which the change is confined, such as `only in GET /cart`. */
export function describeConfinement({ endpoint = '', label, instanceNames = [] }: Regression): string[] {
  return [
    endpoint && `only in ${endpoint}`,
    label ? `only for ${label.name}=${label.value}` : '',
    instanceNames.length > 0 ? `on ${instanceNames.join(', ')}` : '',
  ].filter(Boolean);
}

export function describeAge({ state, sinceMs, endedMs, isGradual }: Regression, now: number): string {
  if (state === 'accepted') return 'accepted';
  if (state === 'resolved') return endedMs ? `ended ${roughly(now - endedMs)} ago` : 'ended';
  return isGradual ? `rose over ${roughly(now - sinceMs)}` : `began ${roughly(now - sinceMs)} ago`;
}

export function describeAcceptance({ author, reason, endMs }: FindingAcceptance, utc: boolean): string {
  const words = ['Accepted', author && `by ${author}`, endMs && `until ${formatInstant(endMs, utc)}`].filter(Boolean);
  return reason ? `${words.join(' ')}: ${reason}` : `${words.join(' ')}.`;
}
