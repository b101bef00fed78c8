import type { Current } from '../api/regressions';
import { Problem } from '../components/notices';
import { ChooseOneTenant } from '../components/one-tenant';
import { OptionList } from '../components/picker';
import { Popover } from '../components/popover';
import { includesDemo } from '../demo/fleet';
import type { Matcher } from '../query/selector';
import type { Range } from '../query/time';
import { type FleetAdvice, withoutFound } from '../state/advice';
import { analyse, analysisOf, dropAnalysis } from '../state/analysis';
import { type Loaded, useLoad } from '../state/load';
import { findingsOf } from '../state/regressions';
import { writeQuery } from '../state/selection';
import { querier, severalTenants, tenant } from '../state/session';
import { currentWithin, reportWithin, useFilteredSeries } from './filter';
import { itemOfWaste, itemsOfFindings } from './items';
import { NotExamined } from './not-examined';
import { Rows } from './rows';
import { describeAdvice, describeAnalysis, describeStored } from './status';

function LookForRegressions({ services, matchers, range }: Pick<Props, 'services' | 'matchers'> & { range: Range }) {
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
            void analyse(service || matchers.length > 0 ? writeQuery({ type: '', service, matchers }) : '', range);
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
  /** The label filter of the page. */
  matchers: Matcher[];
  range: Range | undefined;
  /** The text that the name of a row's service or function must contain. */
  find: string;
}

/** The stored findings and those of the last search, as far as the filter selects their profiles. */
function useFindings({ current, matchers, range }: Props) {
  const analysis = analysisOf(range);
  const series = useFilteredSeries(matchers, range, findingsOf(current.data, analysis));
  if (matchers.length === 0) return { current, analysis, isFiltering: false };
  const selected = series.data;
  const report = selected && analysis?.report && reportWithin(selected, analysis.report);
  return {
    current: {
      ...current,
      data: selected && current.data && currentWithin(selected, current.data),
      error: current.error ?? series.error,
    },
    analysis: analysis && { ...analysis, report },
    isFiltering: !selected && !series.error && range !== undefined,
  };
}

/** The one list of the first page: open findings, and then waste. */
export function Attention(props: Props) {
  const { advice, services, matchers, range, find } = props;
  const { current, analysis, isFiltering } = useFindings(props);
  // The first profile of the demo does not tell when other services are judged.
  const isWaiting = current.data?.enabled && !current.data.services?.judged && !includesDemo(services);
  const stored = useLoad(isWaiting ? 'stored' : undefined, (signal) => querier.stored(signal), tenant.value);
  const oldest = isWaiting ? stored.data?.oldest : undefined;
  const isAnalysing = analysis !== undefined && !analysis.report && !analysis.error && !current.error;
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
      aria-busy={current.loading || isFiltering || stored.loading || advice.loading || isAnalysing}
    >
      <header class="attention-head">
        <h2>Needs attention</h2>
        <p class="quiet fill">
          <span aria-live="polite">
            {analysis && !current.error ? describeAnalysis(analysis, open.length > 0) : describeStored(current, oldest)}{' '}
            {severalTenants.value.length > 0 && <ChooseOneTenant what="Stored findings" />}
          </span>{' '}
          {describeAdvice(advice)}{' '}
          {analysis && (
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
        {range && <LookForRegressions services={services} matchers={matchers} range={range} />}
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
        <NotExamined stored={current.data} report={analysis?.report} advice={advice.data} />
      </div>
    </section>
  );
}
