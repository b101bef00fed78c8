import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { type Selection, typeOf } from '../api/querier';
import { compareTypes, profileType } from '../query/profile-type';
import { countOf, loadChart } from '../state/chart';
import { useLoad } from '../state/load';
import { changed, href, location } from '../state/location';
import { type Choice, carriedParams, writeQuery } from '../state/selection';
import { tenant } from '../state/session';
import { setSpan } from '../state/time';
import { Listed } from './estimate';
import { Legend } from './legend';
import { Answer } from './notices';
import { Timeline } from './timeline';

const LINES = 10;
/** Each chart is a query, so more than these are drawn only on request. */
const AT_FIRST = 12;

interface ChartProps {
  title: string;
  link: string;
  selection: Selection;
  group?: string;
  /** Is told the value of a label that has only one, which then has no chart. It is empty if no profile has the label. */
  onSingle?(value: string | undefined): void;
}

function SmallChart({ title, link, selection, group = '', onSingle }: ChartProps) {
  const chart = useLoad(
    `${tenant.value} small ${group} ${JSON.stringify(selection)}`,
    (signal) => loadChart(selection, { group, limit: LINES }, signal),
    selection.type,
  );
  const { data } = chart;
  const single = group && data?.values === 1 ? (data.lines[0]?.labels[group] ?? '') : undefined;
  useEffect(() => onSingle?.(single), [single]);
  if (single !== undefined) return null;
  return (
    <section class="card small-chart" aria-label={title}>
      <header class="row spread">
        <h3>
          <a href={link} data-page>
            {title}
          </a>
        </h3>
        {data && data.total.points.length > 0 && (
          <span class="quiet">
            {group ? countOf(data.values, 'value') : <Listed summary={data.total.summary} type={data.type} />}
          </span>
        )}
      </header>
      <Answer of={chart}>
        {(data) => (
          <>
            <Timeline
              chart={data}
              height={120}
              onBrush={(from, to) => setSpan({ from: String(from), until: String(to) })}
            />
            {group && <Legend chart={data} />}
          </>
        )}
      </Answer>
    </section>
  );
}

interface GridProps {
  title: string;
  charts: ComponentChildren[];
  /** So many charts are hidden, and leave their place to others. */
  hidden?: number;
  children?: ComponentChildren;
}

function Grid({ title, charts, hidden = 0, children }: GridProps) {
  const [shown, setShown] = useState(AT_FIRST);
  const most = shown + hidden;
  if (charts.length === 0) return null;
  return (
    <>
      <h2>{title}</h2>
      {children}
      <div class="small-charts">{charts.slice(0, most)}</div>
      {charts.length > most && (
        <p>
          <button type="button" onClick={() => setShown(shown + AT_FIRST)}>
            Show more ({charts.length - most} left)
          </button>
        </p>
      )}
    </>
  );
}

interface Props {
  choice: Choice;
  selection: Selection;
  labels: readonly string[];
  types: readonly string[];
}

/** A selection by each of its labels, and in each of its profile types. */
export function SmallCharts({ choice, selection, labels, types }: Props) {
  const [singles, setSingles] = useState<ReadonlyMap<string, string | undefined>>(new Map());
  const withoutChart = labels.filter((group) => singles.get(group) !== undefined);
  const constant = withoutChart.filter((group) => singles.get(group));
  const byLabel = labels.map((group) => {
    const onSingle = (value: string | undefined) => setSingles((known) => new Map(known).set(group, value));
    const link = href('label-explorer', changed(location.value.params, { group, sort: null }));
    return <SmallChart key={group} title={group} link={link} selection={selection} group={group} onSingle={onSingle} />;
  });
  const byType = types
    .map(profileType)
    .sort(compareTypes)
    .map(({ id, title }) => {
      const link = href('explore', { ...carriedParams(), query: writeQuery({ ...choice, type: id }) });
      return <SmallChart key={id} title={title} link={link} selection={{ ...selection, type: id, storedType: id }} />;
    });
  return (
    <>
      <Grid title={`${typeOf(selection).title} by each label`} charts={byLabel} hidden={withoutChart.length}>
        {constant.length > 0 && (
          <p class="quiet constant-labels">
            Labels with one value: {constant.map((group) => `${group}=${singles.get(group)}`).join(', ')}
          </p>
        )}
      </Grid>
      <Grid title="All profile types" charts={byType} />
    </>
  );
}
