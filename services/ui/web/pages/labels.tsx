import { useMemo } from 'preact/hooks';
import { useLabelNames } from '../components/filters';
import { LabelTable } from '../components/label-table';
import { TypeNotes } from '../components/left-out';
import { NoProfiles } from '../components/no-profiles';
import { Answer, Problem } from '../components/notices';
import { Picker } from '../components/picker';
import { RangePicker } from '../components/range-picker';
import { Selectors } from '../components/selectors';
import { SmallCharts } from '../components/small-charts';
import { StackFilters } from '../components/stack-filters';
import { Timeline } from '../components/timeline';
import { WidenedNote } from '../components/widened-note';
import { formatSelector } from '../query/selector';
import { countOf, loadChart, type SelectionChart } from '../state/chart';
import { useOutliers } from '../state/glance';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { allMatchers, type Choice, readQuery, selectionOf, writeQuery } from '../state/selection';
import { typesOf, useServices } from '../state/services';
import { tenant } from '../state/session';
import { resolved, setSpan } from '../state/time';
import { useType } from '../state/type';
import { useWholeProfiles } from '../state/whole-profiles';

const LINES = 10;
const MOST_VALUES = 300;

function Values({ chart, choice }: { chart: SelectionChart; choice: Choice }) {
  const { type, group, values } = chart;
  const selection = selectionOf(choice, type, chart.range, location.value.params);
  const outliers = useOutliers(selection, choice.service ? [group] : []);
  const largest = useMemo(() => ({ ...chart, lines: chart.lines.slice(0, LINES), rest: undefined }), [chart]);
  return (
    <div class="stack">
      <section class="card" aria-label="Timeline">
        <header class="card-head">
          <h2>
            {type.title} by {group}
          </h2>
          <span class="mean">
            {values > LINES && `the ${LINES} largest of `}
            {countOf(values, 'value')}
          </span>
        </header>
        <Timeline
          chart={largest}
          deploysOf={selection}
          height={200}
          onBrush={(from, to) => setSpan({ from: String(from), until: String(to) })}
        />
      </section>
      <section class="card" aria-label={`Values of ${group}`}>
        <LabelTable outliers={outliers} chart={chart} choice={choice} drawn={LINES} />
      </section>
    </div>
  );
}

/** Shows all labels and profile types in small charts, or the cost of each value of one label. */
export function Labels() {
  const { params } = location.value;
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const read = readQuery(params.get('query'));
  const meant = useType(read, services.data, range);
  const { type } = meant;
  const choice = { ...read, type: type.id };
  const names = useLabelNames({ selector: formatSelector(allMatchers(choice)), range });
  const offered = [...(choice.service ? [] : ['service_name']), ...(names.data ?? [])];
  const group = params.get('group') ?? '';
  const asked = range && type.id ? selectionOf(choice, type, range, params) : undefined;
  const { selection, widening } = useWholeProfiles(asked);
  const chart = useLoad(
    selection && group ? `${tenant.value} labels ${group} ${JSON.stringify(selection)}` : undefined,
    (signal) => {
      if (!selection) throw new Error('Nothing is selected.');
      return loadChart(selection, { group, limit: MOST_VALUES, pointsLimit: LINES }, signal);
    },
    `${type.id} ${group}`,
  );
  return (
    <>
      <div class="controls">
        <Selectors
          choice={read}
          type={type}
          services={services.data}
          range={range}
          onChange={(next) => set({ query: writeQuery(next), group: next.service === read.service ? group : null })}
        />
        <Picker
          label="Label"
          prefix
          value={group}
          free
          options={[{ value: '', title: 'All labels' }, ...offered.map((value) => ({ value, title: value }))]}
          onPick={(name) => set({ group: name, sort: null })}
        />
        <StackFilters />
        <span class="fill" />
        <RangePicker />
      </div>
      {problem && <Problem error={new Error(problem)} />}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      <TypeNotes of={meant} />
      {widening && <WidenedNote {...widening} />}
      {names.error && <Problem error={names.error} retry={names.retry} />}
      {services.data && meant.isNone && !services.loading && <NoProfiles choice={read} services={services.data} />}
      {selection && group && <Answer of={chart}>{(data) => <Values chart={data} choice={choice} />}</Answer>}
      {selection && !group && names.data && (
        <SmallCharts
          choice={choice}
          selection={selection}
          labels={offered}
          types={typesOf(services.data, choice.service)}
        />
      )}
    </>
  );
}
