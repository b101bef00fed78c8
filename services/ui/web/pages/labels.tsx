import { useMemo } from 'preact/hooks';
import { useLabelNames } from '../components/filters';
import { LabelTable } from '../components/label-table';
import { Answer, Problem } from '../components/notices';
import { Picker } from '../components/picker';
import { RangePicker } from '../components/range-picker';
import { chosenType, Selectors } from '../components/selectors';
import { StackFilters } from '../components/stack-filters';
import { Timeline } from '../components/timeline';
import { formatSelector } from '../query/selector';
import { type Chart, loadChart } from '../state/chart';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { allMatchers, type Choice, readQuery, selectionOf, writeQuery } from '../state/selection';
import { useServices } from '../state/services';
import { tenant } from '../state/session';
import { resolved, setSpan } from '../state/time';

const LINES = 10;
const MOST_VALUES = 500;

function Values({ chart, choice }: { chart: Chart; choice: Choice }) {
  const { type, group, series } = chart;
  const largest = useMemo(
    () => ({ ...chart, series: chart.series.slice(0, LINES), names: chart.names.slice(0, LINES) }),
    [chart],
  );
  return (
    <div class="stack">
      <section class="card" aria-label="Timeline">
        <header class="card-head">
          <h2>
            {type.title} by {group}
          </h2>
          {series.length > LINES && (
            <span class="quiet">
              the {LINES} largest of {series.length} values
            </span>
          )}
        </header>
        <Timeline
          chart={largest}
          height={200}
          onBrush={(from, to) => setSpan({ from: String(from), until: String(to) })}
        />
      </section>
      <section class="card" aria-label={`Values of ${group}`}>
        <LabelTable chart={chart} choice={choice} lines={LINES} />
      </section>
    </div>
  );
}

/** Shows the cost of each value of a label. */
export function Labels() {
  const { params } = location.value;
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const { choice: read, problem: unreadable } = readQuery(params.get('query'));
  const type = chosenType(read, services.data);
  const choice = { ...read, type };
  const names = useLabelNames({ selector: formatSelector(allMatchers(choice)), range });
  const offered = [...(choice.service ? [] : ['service_name']), ...(names.data ?? [])];
  const group = params.get('group') || offered[0] || '';
  const selection = range && type && group && !unreadable ? selectionOf(choice, type, range, params) : undefined;
  const chart = useLoad(selection && `${tenant.value} labels ${group} ${JSON.stringify(selection)}`, (signal) => {
    if (!selection) throw new Error('Nothing is selected.');
    return loadChart(selection, { group, limit: MOST_VALUES }, signal);
  });
  return (
    <>
      <div class="controls">
        <Selectors
          choice={read}
          services={services.data}
          range={range}
          onChange={(next) => set({ query: writeQuery(next), group: next.service === read.service ? group : null })}
        />
        <Picker
          label="Label"
          prefix="By"
          value={group}
          free
          options={offered.map((value) => ({ value, title: value }))}
          onPick={(name) => set({ group: name, sort: null })}
        />
        <StackFilters />
        <span class="fill" />
        <RangePicker />
      </div>
      {(problem ?? unreadable) && <Problem error={new Error(problem ?? unreadable)} />}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      {names.data && !group && (
        <div class="empty">
          <h1>No labels here</h1>
          <p>The profiles of this selection have no labels beside their service.</p>
        </div>
      )}
      {selection && <Answer of={chart}>{(data) => <Values chart={data} choice={choice} />}</Answer>}
    </>
  );
}
