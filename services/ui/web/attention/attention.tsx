import type { Current } from '../api/regressions';
import { Problem } from '../components/notices';
import { OptionList } from '../components/picker';
import { Popover } from '../components/popover';
import { DEMO_SELECTOR, DEMO_SERVICES, includesDemo } from '../demo/fleet';
import type { Period } from '../query/time';
import { type FleetAdvice, withoutFound } from '../state/advice';
import { analyse, analysisOf, dropAnalysis } from '../state/analysis';
import { type Loaded, useLoad } from '../state/load';
import { findingsOf } from '../state/regressions';
import { writeQuery } from '../state/selection';
import { querier, tenant } from '../state/session';
import { itemOfWaste, itemsOfFindings } from './items';
import { NotExamined } from './not-examined';
import { Rows } from './rows';
import { describeAdvice, describeAnalysis, describeStored } from './status';

function LookForRegressions({ services, range }: { services: readonly string[]; range: Period }) {
  const options = services
    .filter(Boolean)
    .sort()
    .map((service) => ({ value: service, title: service }));
  return (
    <Popover button="Look for regressions" align="end">
      {(close) => (
        <OptionList
          label="Service to analyse in the time range shown"
          options={[{ value: '', title: 'All services', detail: 'in the time range shown' }, ...options]}
          onPick={(service) => {
            close();
            void analyse(service && writeQuery({ type: '', service, matchers: [] }), range);
          }}
        />
      )}
    </Popover>
  );
}

interface Props {
  current: Loaded<Current>;
  advice: FleetAdvice;
  services: readonly string[];
  range: Period | undefined;
  /** The text that the name of a row's service or function must contain. */
  find: string;
}

/** The one list of the first page: open findings, and then waste. */
export function Attention({ current, advice, services, range, find }: Props) {
  const analysis = analysisOf(range);
  // The search of the demo says nothing about the services beside it.
  const isBesideDemo = analysis?.query === DEMO_SELECTOR && services.some((name) => !DEMO_SERVICES.includes(name));
  const described = isBesideDemo ? undefined : analysis;
  // The first profile of the demo does not tell when other services are judged.
  const isWaiting = current.data?.enabled && !current.data.services?.judged && !includesDemo(services);
  const stored = useLoad(isWaiting ? 'stored' : undefined, (signal) => querier.stored(signal), tenant.value);
  const oldest = isWaiting ? stored.data?.oldest : undefined;
  const isAnalysing = analysis !== undefined && !analysis.report && !analysis.error;
  const fits = (one: { service: string; function: string; caller?: string | null }) =>
    [one.service, one.function, one.caller].some((name) => name?.toLowerCase().includes(find.trim().toLowerCase()));
  const findings = findingsOf(current.data, analysis).filter(fits);
  const open = findings.filter(({ state }) => state === 'open');
  const closed = findings.filter(({ state }) => state !== 'open');
  const waste = withoutFound(advice.data?.advice ?? [], open).filter(fits);
  const accepted = closed.some(({ state }) => state === 'accepted');
  return (
    <section
      class="card attention"
      aria-label="Needs attention"
      aria-busy={current.loading || stored.loading || advice.loading || isAnalysing}
    >
      <header class="attention-head">
        <h2>Needs attention</h2>
        <p class="quiet fill">
          <span aria-live="polite">
            {described && !current.error ? describeAnalysis(described) : describeStored(current, oldest)}
          </span>{' '}
          {describeAdvice(advice)}{' '}
          {described && (
            <button type="button" class="link" onClick={dropAnalysis}>
              {isAnalysing ? 'Cancel' : 'Clear these results'}
            </button>
          )}{' '}
          {advice.ask && (
            <button type="button" class="link" onClick={advice.ask}>
              Look for waste in this selection
            </button>
          )}
        </p>
        {range && <LookForRegressions services={services} range={range} />}
      </header>
      {isAnalysing && <span class="progress-bar" />}
      {analysis?.error && <Problem error={analysis.error} retry={() => analyse(analysis.query, analysis.period)} />}
      <Rows items={[...itemsOfFindings(open), ...waste.map(itemOfWaste)]} />
      <div class="attention-folds">
        {closed.length > 0 && (
          // A search of the past may find nothing else.
          <details class="attention-fold" open={open.length === 0 && closed.some(({ period }) => period)}>
            <summary>
              {closed.length} ended{accepted && ' or accepted'}
            </summary>
            <Rows items={itemsOfFindings(closed)} />
          </details>
        )}
        <NotExamined stored={current.data} report={described?.report} advice={advice.data} />
      </div>
    </section>
  );
}
