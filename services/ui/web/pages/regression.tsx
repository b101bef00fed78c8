import { ALL_FUNCTIONS, ownFunction, type QueryWindow, type Regression } from '../api/regressions';
import { CommitsLink } from '../components/commits-link';
import { DifferenceCard, useDifference } from '../components/difference-card';
import { FunctionChangeCard } from '../components/function-change';
import { FunctionTimeline } from '../components/function-timeline';
import { LinesCard } from '../components/line-costs';
import { Answer } from '../components/notices';
import { AcceptButton, RegressionFacts } from '../components/regression-facts';
import { describeWaiting, subjectOf } from '../components/regression-row';
import { StackFilters } from '../components/stack-filters';
import { shortName } from '../flame/names';
import { formatPeriod, grid, HOUR, type Period, type Range } from '../query/time';
import { useLoad } from '../state/load';
import { href, location, set } from '../state/location';
import { findRegression, readWanted, type Wanted } from '../state/regressions';
import { readSegments } from '../state/segments';
import { carriedParams, readQuery, selectionOf, writeQuery } from '../state/selection';
import { may, tenant, utc } from '../state/session';
import { now } from '../state/time';

/** The parameters of a link to another page that shows `period`. */
const showing = ({ start, end }: Period) => ({ ...carriedParams(), from: String(start), until: String(end) });

const functionToOpen = (name: string) => (name === ALL_FUNCTIONS ? undefined : name);

/** The timeline reaches to the end of the analysis, or to now. It begins at least as long before the regression. */
function timelineRange({ since, ended }: Regression, { ranged, period }: Wanted): Range {
  const end = Math.min(now.value, ranged ? period.end : ended ? ended + HOUR : now.value);
  return readSegments(location.value.params.get('within'))[0] ?? grid(since - Math.max(HOUR, end - since), end);
}

function verbOf(regression: Regression): string {
  const { kind, waiting, type } = regression;
  if (kind === 'growth') return 'keeps growing';
  if (waiting) return describeWaiting(regression);
  return type.cumulative ? 'costs more' : 'grew';
}

interface Props {
  regression: Regression;
  wanted: Wanted;
  /** Is set if the user can accept the regression. */
  onAccepted: (() => void) | undefined;
}

function Details({ regression, wanted, onAccepted }: Props) {
  const { params } = location.value;
  const { service, type, versionLabel, baseline, comparison } = regression;
  const side = ({ query, start, end }: QueryWindow) =>
    selectionOf(readQuery(query), type, { ...grid(start, end), start, end }, params);
  const left = side(baseline);
  const right = side(comparison);
  const difference = useDifference(left, right, type.id);
  const matchers = readQuery(comparison.query).matchers.filter(({ name }) => name !== versionLabel);
  const allVersions = { type: type.id, service, matchers };
  const range = timelineRange(regression, wanted);
  const cause = functionToOpen(regression.function);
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
  const lined = fn ?? functionToOpen(ownFunction(regression));
  return (
    <div class="stack">
      <header class="regression-title">
        <h1>
          {[subjectOf(regression), regression.version].filter(Boolean).join(' ')}:{' '}
          {cause ? shortName(ownFunction(regression)) : 'every function'} {verbOf(regression)}
        </h1>
        {regression.remedy && <p>{regression.remedy}</p>}
        <div class="controls">
          {onAccepted && <AcceptButton regression={regression} onDone={onAccepted} />}
          {cause && (
            <button type="button" onClick={() => set({ fn: cause })}>
              Callers and callees
            </button>
          )}
          <StackFilters />
          <CommitsLink left={left} right={right} />
          <a href={href('diff', sides)} data-page>
            Change the comparison
          </a>
          <a href={overTime(cause)} data-page>
            Explore the {cause ? 'function' : 'service'}
          </a>
        </div>
      </header>
      <div class="regression-columns">
        <div class="stack">
          <RegressionFacts regression={regression} />
          <FunctionTimeline
            selection={selectionOf(allVersions, type, range)}
            name={cause}
            group={versionLabel}
            preferred={regression.kind === 'growth' || regression.waiting ? 'amount' : 'share'}
          />
          {lined && (
            <LinesCard selection={right} name={lined} callee={lined === regression.caller ? cause : undefined} />
          )}
          <p class="quiet">
            The difference compares {formatPeriod(comparison, utc.value)} with {formatPeriod(baseline, utc.value)}.
          </p>
        </div>
        {fn === null ? (
          <DifferenceCard answer={difference} service={service} overTime={overTime} />
        ) : (
          <FunctionChangeCard left={left} right={right} name={fn} />
        )}
      </div>
    </div>
  );
}

function NotFound({ wanted: { service, function: name, query, period } }: { wanted: Wanted }) {
  return (
    <div class="empty regression-title">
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

/** One regression: its numbers and its function over time, beside the difference. Alerts link to this page. */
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
      {({ regression, stored }) =>
        regression ? (
          <Details
            regression={regression}
            wanted={wanted}
            onAccepted={stored && regression.state !== 'resolved' && may('editor') ? found.retry : undefined}
          />
        ) : (
          <NotFound wanted={wanted} />
        )
      }
    </Answer>
  );
}
