import { useState } from 'preact/hooks';
import { isUnreachable } from '../api/client';
import type { Current, Regression, Report, ServiceCheck } from '../api/regressions';
import { DEMO } from '../demo/fleet';
import { formatPeriod, MINUTE, type Period, roughly } from '../query/time';
import { countOf } from '../state/chart';
import type { Loaded } from '../state/load';
import { type Analysis, analyse, analysis, dropAnalysis } from '../state/regressions';
import { utc } from '../state/session';
import { now } from '../state/time';
import { listServices } from './left-out';
import { Problem } from './notices';
import { OptionList } from './picker';
import { Popover } from './popover';
import { RegressionRow } from './regression-row';

/** The number of entries, and of causes in each, that are shown at first. */
const FIRST = 4;
const MOST_CHECKS = 100;

/** One entry for each deploy, with its causes in the server's order: by cost. */
function entriesOf(all: readonly Regression[]): Regression[][] {
  const groups = new Map<string, Regression[]>();
  for (const one of all) groups.set(one.group, [...(groups.get(one.group) ?? []), one]);
  // Bytes and cores have no common order. A leak is first, because it ends in a crash.
  const leaks = (causes: Regression[]) => Number(causes.some(({ kind }) => kind === 'growth'));
  return [...groups.values()].sort((a, b) => leaks(b) - leaks(a));
}

function countEntries(all: readonly Regression[], noun: string): string {
  const { length } = entriesOf(all);
  return `${countOf(length, noun)}${all.length > length ? ` with ${all.length} causes` : ''}`;
}

function countOpen(open: readonly Regression[]): string {
  const regressions = open.filter(({ isNotice }) => !isNotice);
  const notices = open.length - regressions.length;
  const counts = [
    regressions.length > 0 && countEntries(regressions, 'open regression'),
    notices > 0 && countOf(notices, 'notice'),
  ];
  return counts.filter(Boolean).join(', ');
}

function Rows({ of, period }: { of: readonly Regression[]; period?: Period }) {
  const [all, setAll] = useState(false);
  const entries = entriesOf(of);
  const first = entries.slice(0, FIRST).map((causes) => causes.slice(0, FIRST));
  const more = of.length - first.flat().length;
  return (
    <>
      <ul>
        {(all ? entries : first).map((causes) => (
          <li class="regression-entry" key={causes[0]?.group}>
            {causes.map((one, i) => (
              <RegressionRow
                key={`${one.id} ${one.since}`}
                regression={one}
                listed={of}
                above={causes[i - 1]}
                period={period}
              />
            ))}
          </li>
        ))}
      </ul>
      {more > 0 && (
        <p class="regression-note">
          <button type="button" class="link" aria-expanded={all} onClick={() => setAll(!all)}>
            {all ? 'Show fewer' : `Show ${more} more`}
          </button>
        </p>
      )}
    </>
  );
}

const servicesOf = (checks: readonly ServiceCheck[]) => new Set(checks.map(({ service }) => service)).size;

/** The services that the analysis could not judge in full, each with the reason. */
function Unjudged({ checks, title }: { checks: readonly ServiceCheck[]; title: string }) {
  if (checks.length === 0) return null;
  return (
    <details class="regression-note">
      <summary>
        {title} {countOf(servicesOf(checks), 'service')}
      </summary>
      <ul>
        {checks.slice(0, MOST_CHECKS).map(({ service, type, reason }) => (
          <li key={`${service} ${type.id}`}>
            <b>{service || 'without a name'}</b>, {type.title}: {reason}
          </li>
        ))}
        {checks.length > MOST_CHECKS && <li>{checks.length - MOST_CHECKS} more</li>}
      </ul>
    </details>
  );
}

function describeReport({ regressions, checks }: Report): string {
  const examined = servicesOf(checks.filter(({ status }) => status === 'examined'));
  if (regressions.length > 0) return `${countEntries(regressions, 'regression')} found`;
  return examined > 0 ? `No regression found in ${countOf(examined, 'service')}` : 'No service could be judged';
}

type Filter = (all: readonly Regression[]) => Regression[];

function AnalysisResult({ of: { service, period, report, error }, fitting }: { of: Analysis; fitting: Filter }) {
  const running = !report && !error;
  const checks = report?.checks ?? [];
  const limited = [...checks.filter(({ status }) => status === 'examined'), ...(report?.otherChecks ?? [])];
  return (
    <section class="analysis" aria-label="Analysis" aria-busy={running}>
      <header class="regression-head">
        <h3 aria-live="polite">
          {report ? describeReport(report) : running ? 'Looking for regressions…' : 'The analysis failed'}
        </h3>
        <span class="quiet fill">
          {service || 'All services'}, {formatPeriod(period, utc.value)}
        </span>
        <button type="button" onClick={dropAnalysis}>
          {running ? 'Cancel' : 'Close'}
        </button>
      </header>
      {running && <span class="progress-bar" />}
      {error && <Problem error={error} retry={() => analyse(service, period)} />}
      {report && <Rows of={fitting(report.regressions)} period={period} />}
      {report?.regressions.length === 0 && checks.some(({ status }) => status === 'examined') && (
        <p class="quiet">
          The search can miss a small change, or one in a single instance. It also misses one that a saving beside it
          offsets, and one that looks like load: most functions grew alike, or a function kept its cost while each
          instance got less load. Compare shows those.
        </p>
      )}
      <Unjudged title="Too little data for" checks={checks.filter(({ status }) => status === 'insufficient')} />
      <Unjudged
        title="The analysis is incomplete for"
        checks={checks.filter(({ status }) => status !== 'insufficient' && status !== 'examined')}
      />
      <Unjudged title="The search has limits for" checks={limited.filter(({ reason }) => reason)} />
    </section>
  );
}

/** The title claims that nothing is open only if a service could be judged. */
function describeCurrent({ data, error }: Loaded<Current>, open: readonly Regression[]): [title: string, note: string] {
  // The page tells of a lost connection once.
  if (error)
    return ['Regressions', `The stored regressions are not available. ${isUnreachable(error) ? '' : error.message}`];
  if (!data) return ['Regressions', ''];
  const watchesNothing = !data.judged && data.notJudged === 0;
  if (watchesNothing && open.length > 0 && open.every(({ service }) => DEMO.services.includes(service)))
    return [countOpen(open), 'The demo sends no alerts.'];
  if (!data.enabled) return ['Regressions', 'Continuous evaluation is off.'];
  if (!data.evaluatedAt) return ['Not judged yet', 'The first search for regressions is still to come.'];
  const age = now.value - data.evaluatedAt;
  const evaluated = age < MINUTE ? 'Evaluated just now.' : `Evaluated ${roughly(age)} ago.`;
  const lacking = `Too little data, or not analysed yet: ${listServices(data.notJudgedNames, data.notJudged)}.`;
  const note = data.notJudged > 0 ? `${evaluated} ${lacking}` : evaluated;
  if (open.length > 0) return [countOpen(open), note];
  if (data.judged === undefined) return ['No open regressions', note];
  if (data.judged === 0)
    return ['Not judged yet', data.notJudged > 0 ? note : `${evaluated} It found no service to judge.`];
  return [`No open regressions in ${countOf(data.judged, 'service')}`, note];
}

interface Props {
  current: Loaded<Current>;
  services: readonly string[];
  range: Period | undefined;
  /** The text that the names of services must contain. */
  find: string;
}

/** The stored regressions, the costliest first, and an analysis of the range shown on request. */
export function RegressionList({ current, services, range, find }: Props) {
  const stored = current.data?.regressions ?? [];
  const fitting: Filter = (all) =>
    all.filter(({ service }) => service.toLowerCase().includes(find.trim().toLowerCase()));
  const open = stored.filter(({ state }) => state === 'open');
  const closed = fitting(stored).filter(({ state }) => state !== 'open');
  const [title, note] = describeCurrent(current, open);
  const asked = analysis();
  return (
    <section class="card regressions" aria-label="Regressions" aria-busy={current.loading}>
      <header class="regression-head">
        <h2 class={open.length > 0 ? 'grew' : ''}>{title}</h2>
        <span class="quiet fill">{note}</span>
        {range && (
          <Popover button="Look for regressions" align="end">
            {(close) => (
              <OptionList
                label="Service to analyse in the time range shown"
                options={[
                  { value: '', title: 'All services', detail: 'in the time range shown' },
                  ...services
                    .filter(Boolean)
                    .sort()
                    .map((service) => ({ value: service, title: service })),
                ]}
                onPick={(service) => {
                  close();
                  void analyse(service, range);
                }}
              />
            )}
          </Popover>
        )}
      </header>
      <Rows of={fitting(open)} />
      {closed.length > 0 && (
        <details>
          <summary class="regression-note">{closed.length} accepted or resolved</summary>
          <Rows of={closed} />
        </details>
      )}
      {asked && <AnalysisResult of={asked} fitting={fitting} />}
    </section>
  );
}
