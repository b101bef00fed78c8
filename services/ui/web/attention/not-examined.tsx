/** The services and measures that the list "Needs attention" may lack. */

import type { AdviceReport, WatchedServices } from '../api/answers';
import { type Current, countExamined, type Report } from '../api/regressions';
import { listServices } from '../components/left-out';
import { LIMITS_OF_SEARCH } from '../query/constants';
import { profileType } from '../query/profile-type';
import { countOf } from '../state/chart';
import { inDeployment } from '../state/deployment';

const MOST_GAPS = 100;

function gapsOfStored(services: WatchedServices | undefined): string[] {
  if (!services?.notJudged) return [];
  return [
    `Too new, or too little data to find slower code: ${listServices(services.notJudgedNames, services.notJudged)}. A service is judged when its first profile is 90 minutes old.`,
  ];
}

function gapsOfReport({ checks, otherChecks, unexaminedTypes }: Report): string[] {
  const ofChecks = [...checks, ...otherChecks]
    .filter(({ reason }) => reason)
    .map(
      ({ service, deployment, profileType: id, reason }) =>
        `${service || 'without a name'}${inDeployment(deployment)}, ${profileType(id).title}: ${reason}`,
    );
  const servicesByTitle = new Map<string, Set<string>>();
  for (const { service, profileType: id } of unexaminedTypes) {
    const { title } = profileType(id);
    servicesByTitle.set(title, (servicesByTitle.get(title) ?? new Set<string>()).add(service));
  }
  const ofTypes = [...servicesByTitle].map(
    ([title, services]) => `${title} is not searched for changes: ${listServices([...services])}.`,
  );
  return [...ofChecks, ...ofTypes];
}

function gapsOfAdvice({ advice: items, matched, notJudged, skipped, withUnknownCode }: AdviceReport): string[] {
  return [
    matched > items.length && `Of ${matched} cases of waste, only the ${items.length} most expensive are listed.`,
    notJudged.length > 0 && `Too little data to find waste: ${listServices(notJudged)}.`,
    withUnknownCode.length > 0 &&
      `Waste may be missed in code of unknown origin, such as a bundle without a source map: ${listServices(withUnknownCode)}.`,
    skipped.length > 0 && `Not searched for waste: ${listServices(skipped)}. Open a service for its advice.`,
  ].filter((text) => text !== false);
}

interface Props {
  stored: Current | undefined;
  report: Report | undefined;
  advice: AdviceReport | undefined;
}

/** The number of services that the list names. */
function countNamed({ stored, report, advice }: Props): number {
  const checks = report ? [...report.checks, ...report.otherChecks].filter(({ reason }) => reason) : [];
  const ofSearch = report
    ? [...checks, ...report.unexaminedTypes].map(({ service }) => service)
    : (stored?.services?.notJudgedNames ?? []);
  const ofAdvice = advice ? [...advice.notJudged, ...advice.withUnknownCode, ...advice.skipped] : [];
  return new Set([...ofSearch, ...ofAdvice]).size;
}

export function NotExamined(props: Props) {
  const { stored, report, advice } = props;
  // An analysis is of the range that is shown, so its gaps replace those of the continuous search.
  const gaps = [
    ...(report ? gapsOfReport(report) : gapsOfStored(stored?.services)),
    ...(advice ? gapsOfAdvice(advice) : []),
  ];
  if (gaps.length === 0 && !report) return null;
  const services = report ? countExamined(report).others : (stored?.services?.notJudged ?? 0);
  return (
    <details class="attention-fold">
      <summary>
        Not examined{services > 0 && ` for slower code: ${countOf(services, 'service')}`}
        {services > 0 && countNamed(props) > services && ', and parts of others'}
      </summary>
      <ul class="gaps">
        {gaps.slice(0, MOST_GAPS).map((text) => (
          <li key={text}>{text}</li>
        ))}
        {gaps.length > MOST_GAPS && <li>{gaps.length - MOST_GAPS} more</li>}
        <li>{LIMITS_OF_SEARCH}</li>
      </ul>
    </details>
  );
}
