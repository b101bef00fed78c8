import type { QueryWindow } from '../api/answers';
import { ownLabel, withFile } from '../api/place';
import type { Regression } from '../api/regressions';
import { CommitsLink } from '../components/commits-link';
import {
  DifferenceTable,
  DifferenceVerdict,
  lacksSide,
  useDifference,
  useKindsOfDifference,
} from '../components/difference-card';
import { FunctionChangeCard } from '../components/function-change';
import { FunctionTimeline } from '../components/function-timeline';
import { LinesCard } from '../components/line-costs';
import { Answer } from '../components/notices';
import { StackFilters } from '../components/stack-filters';
import { AcceptButton } from '../finding/accept';
import { FindingChart } from '../finding/chart';
import { Evidence } from '../finding/evidence';
import { RegressionFacts } from '../finding/facts';
import { FindingGraph } from '../finding/graph';
import { FindingHead } from '../finding/head';
import { ALL_FUNCTIONS } from '../query/constants';
import { sumOf } from '../query/profile-type';
import { isFullType } from '../query/selector';
import { formatPeriod, grid, HOUR, type Period, type Range } from '../query/time';
import { useLoad } from '../state/load';
import { href, location } from '../state/location';
import { type Found, findRegression, readWanted, type Wanted } from '../state/regressions';
import { readSegments } from '../state/segments';
import { carriedParams, readQuery, selectionOf, writeQuery } from '../state/selection';
import { tenant, utc } from '../state/session';
import { now } from '../state/time';

/** The parameters of a link to another page that shows `period`. */
const showing = ({ start, end }: Period) => ({ ...carriedParams(), from: String(start), until: String(end) });

const withPeriod = ({ query, fromMs, untilMs }: QueryWindow) => ({ query, start: fromMs, end: untilMs });

const functionToOpen = (name: string) => (name === ALL_FUNCTIONS ? undefined : name);

/** The timeline reaches to the end of the analysis, or to now. It begins at least as long before the regression. */
function timelineRange({ sinceMs, endedMs }: Regression, { ranged, period }: Wanted): Range {
  const end = Math.min(now.value, ranged ? period.end : endedMs ? endedMs + HOUR : now.value);
  return readSegments(location.value.params.get('within'))[0] ?? grid(sinceMs - Math.max(HOUR, end - sinceMs), end);
}

interface Props extends Found {
  regression: Regression;
  wanted: Wanted;
  onAccepted(): void;
}

function Details({ regression, others, search, wanted, onAccepted }: Props) {
  const { params } = location.value;
  const { service, versionLabel = '' } = regression;
  // The query has a short type if the server has added several types.
  const asked = readQuery(regression.comparison.query).type;
  const type = isFullType(asked) ? regression.type : sumOf(asked, regression.type.id);
  const baseline = withPeriod(regression.baseline);
  const comparison = withPeriod(regression.comparison);
  const side = ({ query, start, end }: Period & { query: string }) =>
    selectionOf(readQuery(query), type, { ...grid(start, end), start, end }, params);
  const left = side(baseline);
  const right = side(comparison);
  const difference = useDifference(left, right, type.id);
  const matchers = readQuery(comparison.query).matchers.filter(({ name }) => name !== versionLabel);
  const allVersions = { type: type.id, service, matchers };
  const range = timelineRange(regression, wanted);
  const cause = functionToOpen(withFile(regression.function, regression.file));
  const overTime = (name: string | undefined) =>
    href('explore', { ...showing(range), query: writeQuery(allVersions), keep: name, group: versionLabel });
  const sides = {
    ...showing(comparison),
    query: comparison.query,
    leftQuery: baseline.query,
    leftFrom: String(baseline.start),
    leftUntil: String(baseline.end),
    sides: '1',
  };
  const fn = params.get('fn');
  const own = functionToOpen(ownLabel(regression.function, regression));
  const overVersions = selectionOf(allVersions, type, range);
  const kinds = useKindsOfDifference(difference.data);
  return (
    <div class="stack">
      <FindingHead regression={regression} others={others}>
        <AcceptButton regression={regression} search={search} onDone={onAccepted} />
        <CommitsLink left={left} right={right} />
        <a href={overTime(cause)} data-page>
          Explore the {cause ? 'function' : 'service'}
        </a>
        <StackFilters />
      </FindingHead>
      <div class="finding-columns">
        <FindingChart
          selection={overVersions}
          name={own}
          since={regression.isNotice ? undefined : regression.sinceMs}
        />
        {own && <LinesCard selection={right} name={own} marked={regression.source} />}
      </div>
      <FindingGraph answer={difference} kinds={kinds} service={service} name={own} />
      <Evidence>
        {fn !== null && <FunctionChangeCard left={left} right={right} name={fn} />}
        {fn !== null && fn !== own && <LinesCard selection={right} name={fn} />}
        <div class="finding-columns">
          <RegressionFacts regression={regression} />
          <FunctionTimeline
            selection={overVersions}
            name={cause}
            group={versionLabel}
            preferred={regression.kind === 'growth' || regression.waiting ? 'amount' : 'share'}
          />
        </div>
        <p class="quiet">
          The difference compares {formatPeriod(comparison, utc.value)} with {formatPeriod(baseline, utc.value)}.{' '}
          <a href={href('diff', sides)} data-page>
            Change the comparison
          </a>
        </p>
        {difference.data && !lacksSide(difference.data.comparison) && (
          <section class="card" aria-label="Functions before and after">
            <DifferenceVerdict difference={difference.data} />
            <DifferenceTable difference={difference.data} kinds={kinds} overTime={overTime} />
          </section>
        )}
      </Evidence>
    </div>
  );
}

function NotFound({ wanted: { service, function: name, query, period } }: { wanted: Wanted }) {
  return (
    <div class="empty">
      <h1>This regression was not found</h1>
      <p>
        The profiles of {service} show no regression of {name} in {formatPeriod(period, utc.value)}. It may have ended,
        or its profiles may have been deleted.
      </p>
      <a href={href('explore', { ...showing(period), query, keep: functionToOpen(name) })} data-page>
        Explore the {functionToOpen(name) ? 'function' : 'service'}
      </a>
    </div>
  );
}

/** One finding: the answer first, and the evidence below. Alerts link to this page. */
export function RegressionPage() {
  const wanted = readWanted();
  const { period: _, ...identity } = wanted;
  const subject = `${tenant.value} ${JSON.stringify(identity)}`;
  const named = Boolean(wanted.type && wanted.function);
  const found = useLoad(named ? subject : undefined, (signal) => findRegression(wanted, signal), subject);
  if (!named) {
    return (
      <div class="empty">
        <h1>This address names no regression</h1>
        <a href={href('', carriedParams())} data-page>
          All regressions
        </a>
      </div>
    );
  }
  return (
    <Answer of={found}>
      {({ regression, others, search }) =>
        regression ? (
          <Details regression={regression} wanted={wanted} others={others} search={search} onAccepted={found.retry} />
        ) : (
          <NotFound wanted={wanted} />
        )
      }
    </Answer>
  );
}
