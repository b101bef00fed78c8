/** Applies the label filter of the first page to findings. They have no labels, so the series of their profiles decide. */

import type { WatchedServices } from '../api/answers';
import type { Current, Regression, Report } from '../api/regressions';
import { formatSelector, type Matcher } from '../query/selector';
import type { Range } from '../query/time';
import { type Loaded, useLoad } from '../state/load';
import { allMatchers, readQuery } from '../state/selection';
import { querier, tenant } from '../state/session';

type Series = readonly Record<string, string | undefined>[];

/** The labels of the profiles that show a finding, such as its service, its workload and its version. */
const labelsOf = ({ comparison }: Regression) =>
  allMatchers(readQuery(comparison.query)).filter(({ op }) => op === '=');

const hasService = (series: Series, service: string) => series.some((one) => one.service_name === service);

function admits(series: Series, finding: Regression): boolean {
  const wanted = labelsOf(finding);
  return series.some(
    (one) => one.service_name === finding.service && wanted.every(({ name, value }) => (one[name] ?? '') === value),
  );
}

/** The series that a filter selects, with the labels of `findings`. Asks nothing without a filter. */
export function useFilteredSeries(
  matchers: readonly Matcher[],
  range: Range | undefined,
  findings: readonly Regression[],
): Loaded<Series> {
  const selector = formatSelector(matchers);
  const names = [...new Set(['service_name', ...findings.flatMap(labelsOf).map(({ name }) => name)])].sort();
  return useLoad(
    matchers.length > 0 && range ? `${range.start} ${range.end}` : undefined,
    async (signal) => (range ? querier.labelSets(names, range, [selector], signal) : []),
    `${tenant.value} ${selector} ${names}`,
  );
}

/** The server names only some of the services that are not judged. With more, the others may be in the filter too. */
function servicesWithin(series: Series, { judged, notJudged, notJudgedNames }: WatchedServices): WatchedServices {
  const selected = new Set(series.map((one) => one.service_name)).size;
  const names = notJudgedNames.filter((name) => hasService(series, name));
  const waiting = Math.min(selected, names.length + notJudged - notJudgedNames.length);
  return { judged: Math.min(judged, selected - waiting), notJudged: waiting, notJudgedNames: names };
}

export function currentWithin(series: Series, current: Current): Current {
  return {
    ...current,
    regressions: current.regressions.filter((one) => admits(series, one)),
    services: current.services && servicesWithin(series, current.services),
  };
}

export function reportWithin(series: Series, { regressions, checks, otherChecks, unexaminedTypes }: Report): Report {
  const isSelected = ({ service }: { service: string }) => hasService(series, service);
  return {
    regressions: regressions.filter((one) => admits(series, one)),
    checks: checks.filter(isSelected),
    otherChecks: otherChecks.filter(isSelected),
    unexaminedTypes: unexaminedTypes.filter(isSelected),
  };
}
